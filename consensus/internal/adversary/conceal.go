package adversary

import (
	"time"

	"github.com/synodkit/synod/chain"
)

// secret is a decision that only the observer has made. The adversary keeps it from the members, and
// helps them to decide anything else.
type secret struct {
	height    uint64
	bodies    map[chain.Hash]bool
	step      string        // of the votes in its certificate
	restartAt time.Duration // of all correct members; 0 if never
}

// covers reports whether a message would help members to make the decision too.
func (s *secret) covers(m *message) bool {
	return s != nil && m != nil && s.bodies[m.about] && (m.Step == s.step || m.proposes())
}

// conceal runs in each tick after the observer has had its messages, and before members get theirs.
func (a *attack) conceal() {
	known := uint64(len(a.learnable))
	if a.secret != nil && a.secret.height <= known {
		a.secret = nil
	}
	if a.secret == nil && a.top > known && a.top >= a.concealFrom {
		a.beginSecret()
	}
	for i := range a.pending {
		d := &a.pending[i]
		if d.due > a.now || d.conceded || !a.secret.covers(d.fact) {
			continue
		}
		d.due = withheld
		if !d.fact.proposes() && d.to.role == correct && d.from.honest() {
			other, _ := a.sibling(d.fact.about, 0, false) // dissent may end the round without a decision
			to := d.to
			for _, m := range a.forge(a.withBody(d.fact.Fact, d.fact.about, other)) {
				if !m.routed.Has(to.number) {
					a.send(a.nodes[m.Author], to, m, 0)
				}
			}
		}
	}
}

func (a *attack) beginSecret() {
	d, err := a.format.DecodeDecision(a.decisions[len(a.decisions)-1].raw)
	if err != nil || len(d.Facts) == 0 || len(d.Hashes) == 0 || d.Height != a.top {
		return
	}
	a.logf("the votes that decide height %d are withheld, and the faulty vote against it", d.Height)
	vote := a.parse(a.format.EncodeFact(d.Facts[0]))
	a.secret = &secret{height: d.Height, step: vote.Step, bodies: map[chain.Hash]bool{d.Hashes[0]: true, vote.about: a.bodies[vote.about] != nil}}
	if a.oneIn(4) {
		a.secret.restartAt = a.now + a.upTo(4*timeout)
	}
	if a.oneIn(2) {
		a.logf("other votes for bodies are released, and new rounds are timely")
		a.plan.timely = true
		for i, x := range a.pending {
			if x.fact != nil && a.bodies[x.fact.about] != nil && !a.secret.bodies[x.fact.about] {
				a.pending[i].due = a.now
			}
		}
	}
}
