package adversary

import (
	"time"

	"github.com/synodkit/synod/internal/harness/campaign"
)

// source says how a message came about.
type source string

const (
	genuine  source = "correct members"
	obedient source = "a faulty member's replica"
	deceived source = "the twin"
	copied   source = "copies"
	mutated  source = "altered copies"
)

// audience says who receives a message in time.
type audience string

const (
	everyone   audience = "everyone"
	nobody     audience = "nobody"
	onlyTarget audience = "only the target"
	notTarget  audience = "all but the target"
	unheard    audience = "everyone, unless the target sends it"
	leaderless audience = "everyone, but the leader's only some"
	onlyAuthor audience = "only the author of the original"
	byChance   audience = "each by chance"
)

// treatment is what happens to the messages of one step of a round.
type treatment struct {
	audience audience
	delay    time.Duration // for the others
}

// step is one kind of message from one source.
type step struct {
	name   string
	source source
}

// round is the adversary's plan for a view.
type round struct {
	side   campaign.Set // of a partition; 0 if there is none
	target *node
	timely bool
	steps  map[step]treatment

	imitated campaign.Set // nodes that have been sent a vertex of the faulty member
}

// schedule draws the plan of each round when its first message appears. A run has habits, since most
// attacks need the same treatment in several rounds.
type schedule struct {
	*cluster
	side       campaign.Set
	target     *node
	splitOneIn int // rounds have a partition
	moveOneIn  int // rounds have a new target
	strayOneIn int // steps depart from the habit
	holdOneIn  int // delays have no end
	habits     map[step]treatment
	rounds     map[view]*round
	timely     bool // for rounds that begin from now on

	onlyProposals bool            // are disturbed
	proposals     map[string]bool // by the name of the step
}

func newSchedule(c *cluster, side campaign.Set) *schedule {
	return &schedule{
		cluster: c, side: side, habits: map[step]treatment{}, rounds: map[view]*round{}, proposals: map[string]bool{},
		splitOneIn: pick(c.rand, 0, 0, 0, 0, 4, 4, 2, 1), moveOneIn: pick(c.rand, 1, 1, 4), strayOneIn: pick(c.rand, 2, 3, 8),
		holdOneIn: pick(c.rand, 0, 3, 2, 1),
	}
}

func (s *schedule) round(v view) *round {
	if r := s.rounds[v]; r != nil {
		return r
	}
	for move := s.target == nil || s.oneIn(s.moveOneIn); move; move = s.target.role != correct {
		s.target = pick(s.rand, s.nodes...)
	}
	r := &round{target: s.target, timely: s.timely, steps: map[step]treatment{}}
	s.rounds[v] = r
	if !s.timely && s.oneIn(s.splitOneIn) {
		r.side, r.timely = s.side, !s.oneIn(3)
		if s.splitOneIn > 1 {
			r.side = campaign.Set(s.rand.Uint64())&(1<<len(s.members)-1) | 1<<s.target.number
		}
		s.logf("%v: members %v are on one side of a partition", v, r.side)
	}
	return r
}

func (s *schedule) draw(from source) treatment {
	t := treatment{everyone, pick(s.rand, tooLate, tooLate, s.upTo(4*tick), s.upTo(2*timeout), s.upTo(8*timeout))}
	if s.oneIn(s.holdOneIn) {
		t.delay = withheld
	}
	if !s.oneIn(2) || from == mutated && s.oneIn(2) {
		t.audience = pick(s.rand, nobody, nobody, onlyTarget, onlyTarget, notTarget, notTarget, unheard, byChance)
		if from == copied && s.oneIn(3) {
			t.audience = onlyAuthor
		}
	}
	if from == genuine && s.onlyProposals && !s.oneIn(3) {
		t.audience = leaderless
	}
	return t
}

func (s *schedule) treatment(v view, of step) treatment {
	r := s.round(v)
	t, known := r.steps[of]
	if known {
		return t
	}
	if _, known := s.habits[of]; !known {
		s.habits[of] = s.draw(of.source)
	}
	switch t = s.habits[of]; {
	case r.timely && (of.source == genuine || of.source == copied), s.onlyProposals && !s.proposals[of.name]:
		t.audience = everyone
	case s.oneIn(s.strayOneIn):
		t = s.draw(of.source)
	}
	r.steps[of] = t
	if t.audience != everyone && of.source == genuine {
		s.logf("%v: in time, a %s reaches %s (the target is %v)", v, of.name, t.audience, r.target)
	}
	return t
}

// delay returns how long a message is held up. A copy travels as if its original's author had sent it.
func (s *schedule) delay(v view, of step, from, to *node) time.Duration {
	r, t := s.round(v), s.treatment(v, of)
	switch a := t.audience; {
	case to.role == observer:
		return 0
	case r.side.Has(from.member) != r.side.Has(to.member) != (from.role == twin && r.side != 0):
		return withheld
	case a == everyone, a == onlyTarget && to == r.target, a == notTarget && to != r.target,
		a == unheard && from != r.target, a == onlyAuthor && to == from,
		a == leaderless && (!from.leads || to != r.target && !s.oneIn(3)), a == byChance && s.oneIn(2):
		return 0
	}
	return t.delay
}
