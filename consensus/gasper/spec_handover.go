package gasper

import (
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// A model has one set of members, so these models cover a handover from both ends. The members inherit three
// bodies, of which two are finalized, and hand over again at an adopted body or at one of their own.

const (
	modelCheckpoint = 2

	adoptedChangeModel = "four members adopt a change of members and hand over, one Byzantine, two crashes"
)

func handoverModels() []host.Model[*state] {
	handsOver := func(tx *rule.Tx, ms []*state) bool {
		return slices.ContainsFunc(ms, func(s *state) bool { return s.offerOf(tx, s.decided.Get(tx).Root) != nil })
	}
	return []host.Model[*state]{
		{
			Name:     "one member adopts a chain, extends it and hands over, two crashes, a slow host",
			Protocol: inheriting(4), Members: 1, Weights: []consensus.Weight{2}, Rounds: 10, Heights: 4, Crashes: 2, SlowHost: true,
			Steps: 1500, Bound: inStep, Goal: handsOver,
		},
		{
			Name:     adoptedChangeModel,
			Protocol: inheriting(3), Members: 4, Faulty: []rule.Peer{byzantine}, Rounds: 9, Heights: 3, Crashes: 2,
			Steps: 3000, Bound: inStep, Goal: handsOver, Moves: []rule.Rule[[]*state]{byzantineAdoption()},
		},
	}
}

// modelBodies returns a chain with one body for each letter.
func modelBodies(payloads string) (bodies []chain.Hash) {
	var parent chain.Hash
	for _, payload := range []byte(payloads) {
		parent = host.ModelBody(parent, 0, payload)
		bodies = append(bodies, parent)
	}
	return bodies
}

// withHandover returns an epoch whose members have handed over to themselves in slot 1.
func (p *protocol) withHandover(e host.Epoch, held []chain.Hash, change uint64) host.Epoch {
	h := handover{modelCheckpoint, modelBodies("pp")[modelCheckpoint-1], []penalty{{Score: 1, Lost: 1}}}
	e.Number, e.Handover = 2, p.codec.Append(nil, handoverProof{proof{Signed: 1}, h, e.Members.Members()})
	e.HandoverSignatures = map[int][]byte{}
	for i := range e.Members.Len() {
		e.HandoverSignatures[i] = nil
	}
	var b host.HeldBody
	for _, body := range held {
		b = host.HeldBody{Height: b.Height + 1, Body: body, Parent: b.Body, Ends: b.Height+1 == change}
		e.Undecided = append(e.Undecided, b)
	}
	return e
}

// inheriting returns the rules of an epoch that begins with a handover, and in which each body of a height
// changes the members. Member 1 has missed the last inherited body.
func inheriting(change uint64) host.Protocol {
	p := newProtocol(Config{SlotsPerEpoch: 1})
	f := p.family()
	f.Table = func(e host.Epoch) rule.Table[*state] {
		e.Version = 1 // no handover comes before that
		t := p.table(p.withHandover(e, modelBodies("ppp")[:3-e.Self%2], change))
		t.Rules[slices.IndexFunc(t.Rules, func(r rule.Rule[*state]) bool { return r.Name() == "on_block" })] = ruleOnBlock(
			func(tx *rule.Tx, s *state, m host.Validated) {
				m.Ends = m.Body[2*change-1] != 0 && m.Body[2*change] == 0 // see host.ModelBody
				onValidated(tx, s, m)
			})
		return t
	}
	return f
}

// byzantineAdoption has the Byzantine member adopt too little, a rival chain or an invalid body, with the
// true handover or with one that only it has signed.
func byzantineAdoption() rule.Rule[[]*state] {
	return rule.For("Byzantine adoption",
		func(tx *rule.Tx, members []*state) []string {
			if s := members[0]; s.slot.Get(tx) == 0 || proposer(s.setup, s.slot.Get(tx)) != byzantine {
				return nil
			}
			return []string{"p", "px", "ppx", "pp!"}
		},
		func(*rule.Tx, []*state, string) bool { return true },
		func(tx *rule.Tx, members []*state, payloads string) {
			s := members[0]
			slot := s.slot.Get(tx)
			for _, a := range []adoption{s.ownAdoption(), {Signatures: []signature{{Member: uint32(byzantine)}}}} {
				a.Bodies = modelBodies(payloads)
				b := s.adopting(s.genesis(), slot, a, s.inheritedState(a.Handover)).block
				tx.Inject(byzantine, rule.All, rule.Fact[uint64, block]{Author: byzantine, Slot: slot, Value: b})
			}
		})
}

// checkHandover requires that each chain keeps what the predecessors have finalized, with their penalties, and
// that the member signs no plain finality vote for a change of members or its descendants.
func (s *state) checkHandover(tx *rule.Tx) error {
	if s.inherited == nil {
		return nil
	}
	final := s.inherited.Handover.Body
	vote, _ := s.finality.Own(tx, s.epochStart(tx, 0))
	for _, e := range s.tree.Get(tx)[1:] {
		switch {
		case e.Status != imported:
		case e.FirstChange > 0 && e.Root == vote:
			return fmt.Errorf("%v calls %v final, and its epoch ends at height %d", s.setup.Self, e.block, e.FirstChange)
		case s.anchor(tx).Height > 0: // the justified checkpoint outweighs any rival
		case !slices.Equal(e.Body[:2*modelCheckpoint], final[:2*modelCheckpoint]):
			return fmt.Errorf("%v has imported %v, which rolls back the finalized %v", s.setup.Self, e.block, final)
		case e.form() == formAdoption && len(e.State.Leak.Penalties) == 0:
			return fmt.Errorf("%v has imported %v, which drops the penalties", s.setup.Self, e.block)
		}
	}
	return nil
}
