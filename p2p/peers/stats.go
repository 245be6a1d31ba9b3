package peers

import (
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// Stats are the standings of a moment, and counts since the ledger was made. Its tags are for package trace/promsink.
type Stats struct {
	// Standings has a number for each of "banned" and "refused" (kept out: below BannedAt, RefusedAt), "poor", "neutral" (within 1 of a stranger's 0) and "good".
	Standings map[string]int `metric:"peers_scored,standing" help:"Peers with a score, by what it means."`
	Networks  int            `metric:"networks_refused" help:"Networks that nobody may come from for now."`

	Violations uint64 `metric:"violations_total" help:"Violations recorded against peers."`
	Refusals   uint64 `metric:"refusals_total" help:"Times that a peer came to be refused."`
}

func (l *ledger) Stats(tx *stm.Tx) Stats {
	s := Stats{
		Standings:  map[string]int{"banned": 0, "refused": 0, "poor": 0, "neutral": 0, "good": 0},
		Violations: l.total.Get(tx), Refusals: l.refusals.Get(tx),
	}
	now := env.Time(tx)
	for _, x := range l.peers.of.Get(tx).All() {
		s.Standings[standing(x.at(now, l.cfg.HalfLife))]++
	}
	for _, x := range l.prefixes.of.Get(tx).All() {
		if x.at(now, l.cfg.HalfLife) < BannedAt {
			s.Networks++
		}
	}
	return s
}

// standing is what a score means, in a word.
func standing(points float64) string {
	switch {
	case points < BannedAt:
		return "banned"
	case points < RefusedAt:
		return "refused"
	case points < -1:
		return "poor"
	case points <= 1:
		return "neutral"
	}
	return "good"
}
