package pbft

import (
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/chainrules"
	"github.com/synodkit/synod/consensus/internal/leaders"
	"github.com/synodkit/synod/consensus/rule"
)

// Value is what a height decides. It stays the same when a later leader proposes it again.
type Value struct {
	Body     chain.Hash
	Round    uint64    // in which it was first proposed
	Leader   rule.Peer // of that round
	Rotation string    // the rest of its turn
}

// String is the value as traces and counterexamples show it.
func (v Value) String() string { return fmt.Sprintf("(%x by %v)", v.Body[:], v.Leader) }

// Vote is a prepare or a commit. The zero Vote stands for none.
type Vote struct {
	Timestamp uint64 // the round plus one
	Value     Value
}

func viewOf(slot host.View) host.View { return slot }

func bodiesOf(_ host.View, v Value) []chain.Hash { return []chain.Hash{v.Body} }

// checkSlot refuses height 0, which the host would take for a fact that outlives heights.
func checkSlot(e host.Epoch, slot host.View) error {
	if slot.Height < e.First {
		return fmt.Errorf("the height is %d, the epoch begins at %d", slot.Height, e.First)
	}
	return nil
}

func checkValue(e host.Epoch, slot host.View, v Value) error {
	n := e.Members.Len()
	limit := numberBytes * n
	if e.Version > 0 {
		limit = leaderEnd + leaders.NameBytes*n
	}
	switch {
	case v.Round > slot.Round:
		return fmt.Errorf("a value of round %d occurs in round %d", v.Round, slot.Round)
	case v.Leader >= rule.Peer(n):
		return fmt.Errorf("a value names leader %d, there are %d members", v.Leader, n)
	case v.lasting() && e.Version == 0:
		return errors.New("a value is of version 1 of the rules")
	case len(v.Rotation) > limit:
		return fmt.Errorf("a value has %d bytes of rotation, limit is %d", len(v.Rotation), limit)
	}
	return checkSlot(e, slot)
}

func checkVote(e host.Epoch, f rule.Fact[host.View, Value]) error {
	return checkValue(e, f.Slot, f.Value)
}

func checkComplaint(e host.Epoch, f rule.Fact[host.View, struct{}]) error {
	return checkSlot(e, f.Slot)
}

func checkReport(e host.Epoch, f rule.Fact[host.View, Vote]) error {
	switch v := f.Value; {
	case f.Slot.Round == 0 || v.Timestamp > f.Slot.Round || v.Timestamp == 0 && v != Vote{}:
		return fmt.Errorf("a report for round %d has a vote with timestamp %d, which is of no earlier round", f.Slot.Round, v.Timestamp)
	case v.Timestamp == 0:
		return checkSlot(e, f.Slot)
	default:
		return checkValue(e, host.View{Height: f.Slot.Height, Round: v.Timestamp - 1}, v.Value)
	}
}

// checkProposal checks all that follows from the last decision, before the host fetches the body.
func (p *Protocol) checkProposal(e host.Epoch, f rule.Fact[host.View, Value]) error {
	if err := checkVote(e, f); err != nil {
		return err
	}
	v, last, s := f.Value, p.provenValue([]byte(e.LastProof)), p.successionOf(e)
	if leader := s.current(last, f.Slot).leader; f.Author != leader {
		return fmt.Errorf("member %d proposes in round %d, whose leader is %d", f.Author, f.Slot.Round, leader)
	}
	switched := s.switched
	if switched && v.Round < f.Slot.Round { // the leader may have to keep a value of version 0
		switched = v.lasting()
	}
	t := s.turnAt(last, host.View{Height: f.Slot.Height, Round: v.Round}, switched)
	if v.Leader != t.leader {
		return fmt.Errorf("a value names leader %d for round %d, whose leader is %d", v.Leader, v.Round, t.leader)
	}
	if !s.allows(t, v) {
		return fmt.Errorf("the rotation %x does not follow from the last decision's %x", v.Rotation, last.Rotation)
	}
	return nil
}

// provenValue returns the value in a proof that the host has verified, or the zero Value for none.
func (p *Protocol) provenValue(proof []byte) Value {
	decoded, _ := p.proofs.Decode(proof)
	vote, _ := decoded.(Vote)
	return vote.Value
}

func (p *Protocol) verifyDecision(e host.Epoch, d host.Decide, c host.Certificate) error {
	decoded, err := p.proofs.Decode(d.Proof)
	if err != nil {
		return fmt.Errorf("%w: proof: %w", consensus.ErrCertificate, err)
	}
	vote := decoded.(Vote)
	if vote.Timestamp == 0 || !slices.Equal(d.Bodies, []chain.Hash{vote.Value.Body}) {
		return fmt.Errorf("%w: the proof is not of the decided body", consensus.ErrCertificate)
	}
	weight := p.commit.Weight(c, host.View{Height: d.Height, Round: vote.Timestamp - 1}, vote.Value)
	return chainrules.CheckWeight(d, weight, consensus.Weight(p.thresholds(e.Members).Quorum))
}
