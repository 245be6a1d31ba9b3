package adversary

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/sim"
)

// Proofs runs one epoch with equal weights and one with drawn weights, and derives invalid proofs from
// their decisions. None may verify.
func (s Subject) Proofs(seed uint64) *sim.Report {
	return s.simulate(seed, func(ctx context.Context, c *cluster) {
		const heights = 3 // of each epoch
		size := smallestSize(c.traits) + 1
		w := newNetwork(ctx, c, equal(size), 0)
		w.singly = true
		if !c.FixedMembers { // three seeds give each magnitude
			w.changeAt, w.nextMembers = heights, c.weighted(drawWeights(c.rand, c.traits, size, totalOf(13*seed)))
		}
		c.start(ctx, c.nodes...)
		w.reach(ctx, heights, patience, "nothing has failed")
		w.reach(ctx, 2*heights, patience, "nothing has failed, and only the weights have changed")
		if p := newProofs(w); p != nil {
			p.checkFalseClaims()
			p.checkWeakCertificates()
		}
	})
}

// proofs is a third party that is shown decisions after a run.
type proofs struct {
	*network
	verifier *host.Verifier
	epochs   []host.Validators
	genuine  []wire.Decision // the first of each height, from 1
	ballots  [][]*message    // of correct members, grouped by view, step and body
}

// newProofs returns nil if the run has failed, or the protocol proves nothing.
func newProofs(w *network) *proofs {
	if w.failure != nil {
		return nil
	}
	config := w.slowest().config
	verifier, err := host.NewVerifier(w.Protocol, config.Cluster, config.Verify)
	set, errSet := consensus.NewSet(w.members...)
	first := host.Validators{First: 1, Members: set}
	second, errNext := first.After(w.changeAt, w.nextMembers)
	w.fail(errors.Join(err, errSet, errNext))
	if w.failure != nil {
		return nil
	}
	p := &proofs{network: w, verifier: verifier.WithKeys(config.Keys), epochs: []host.Validators{first, second}}
	for _, x := range w.decisions {
		if x.height <= uint64(len(p.genuine)) {
			continue
		}
		if _, err := p.verifier.Decision(p.validators(x.height), x.raw); errors.Is(err, host.ErrUnprovable) {
			return nil
		} else if err != nil {
			w.fail(fmt.Errorf("%w: the proof of height %d: %w", ErrInvalid, x.height, err))
			return nil
		}
		d, _ := w.format.DecodeDecision(x.raw) // it has been verified
		for i, hash := range d.Hashes {
			w.bodies[hash] = d.Bodies[i]
		}
		p.genuine = append(p.genuine, d)
	}
	p.groupBallots()
	return p
}

func (p *proofs) groupBallots() {
	type subject struct {
		view
		step string
		body chain.Hash
	}
	index := map[subject]int{}
	for _, m := range p.messages {
		if p.faulty.Has(m.Author) {
			continue
		}
		key := subject{m.view(), m.Step, m.about}
		if _, known := index[key]; !known {
			index[key], p.ballots = len(p.ballots), append(p.ballots, nil)
		}
		p.ballots[index[key]] = append(p.ballots[index[key]], m)
	}
}

func (p *proofs) validators(height uint64) host.Validators {
	if height > p.changeAt {
		return p.epochs[1]
	}
	return p.epochs[0]
}

// refuse requires that a decision does not verify.
func (p *proofs) refuse(d wire.Decision, format string, args ...any) {
	p.refuseUnder(p.validators(d.Height), d, format, args...)
}

func (p *proofs) refuseUnder(by host.Validators, d wire.Decision, format string, args ...any) {
	d.Facts = slices.SortedStableFunc(slices.Values(d.Facts), func(a, b wire.Fact) int { return a.Author - b.Author })
	if _, err := p.verifier.Decision(by, p.format.EncodeDecision(d)); err == nil {
		p.fail(fmt.Errorf("%w: height %d with %s", ErrForged, d.Height, fmt.Sprintf(format, args...)))
	}
}

func factsOf(messages []*message) (facts []wire.Fact) {
	for _, m := range messages {
		facts = append(facts, m.Fact)
	}
	return facts
}

func withFacts(d wire.Decision, facts ...[]wire.Fact) wire.Decision {
	d.Facts = slices.Concat(facts...)
	return d
}
