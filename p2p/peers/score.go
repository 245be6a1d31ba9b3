package peers

import (
	"math"
	"time"

	"github.com/synodkit/synod/p2p"
)

// What a score means. It goes from ScoreMin to CreditMax; a stranger's is 0.
const (
	ScoreMin  = -100
	BannedAt  = -50 // below this it stands still for Config.BanFor, and only then rises
	RefusedAt = -20 // below this a peer is kept out
	CreditMax = 20  // so that usefulness makes up for slowness, never for a breach
)

// forgivenFrom is the score from which one Slowness leaves a peer admitted.
const forgivenFrom = CreditMax / 2

// Penalty is what misconduct costs.
type Penalty uint8

// The penalties.
const (
	Breach       Penalty = iota + 1 // 100 points: what no honest peer sends. A ban
	Slowness                        // 40, and never below -40: it may be nobody's fault (a machine that slept, a broken line). Refused for one half-life
	Greed                           // 10, and never below -40: it kept asking for more than its share while others wanted theirs
	Disagreement                    // down to -22, never below: a violation marked p2p.ErrUnproven. Refused for 0.14 half-lives
)

// PenaltyOf is what a violation costs.
func PenaltyOf(kind p2p.ViolationKind) Penalty {
	if kind == p2p.Timeout || kind == p2p.Stalled {
		return Slowness
	}
	return Breach
}

// points are the penalty's cost, and the score below which it alone takes nobody.
func (p Penalty) points() (cost, floor float64) {
	switch p {
	case Slowness:
		return 40, -40
	case Disagreement:
		return CreditMax + 22, -22
	case Greed:
		return 10, -40
	}
	return 100, ScoreMin
}

// score is a standing that halves in every half-life, so that in time everybody is a stranger again.
type score struct {
	points float64
	from   time.Time // it stands still until then
}

// at is the score of an instant.
func (s score) at(now time.Time, half time.Duration) float64 {
	if !now.After(s.from) {
		return s.points
	}
	return s.points * math.Exp2(-float64(now.Sub(s.from))/float64(half))
}

// until is when it will have risen to a level below 0; the past, or an instant from which on it stands still, if it is not below.
func (s score) until(level float64, half time.Duration) time.Time {
	if s.points >= level {
		return time.Time{}
	}
	return s.from.Add(time.Duration(math.Log2(s.points/level) * float64(half)))
}

// fined is the score after misconduct of now. What comes on top of something worse changes nothing, so that no refusal gets shorter.
func (s score) fined(cost, floor float64, now time.Time, c Config) score {
	old := s.at(now, c.HalfLife)
	points := max(old-cost, floor)
	if points > old {
		return s
	}
	next := score{points, now}
	if points < BannedAt {
		next.from = now.Add(c.BanFor)
	}
	return next
}

// credited is the score after something useful. A ban is not shortened.
func (s score) credited(points float64, now time.Time, c Config) score {
	if now.Before(s.from) {
		return s
	}
	return score{min(s.at(now, c.HalfLife)+points, CreditMax), now}
}
