package pbft

import (
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/chainrules"
	"github.com/synodkit/synod/consensus/rule"
)

// Value is what a height decides. It stays the same when a later leader proposes it again.
type Value struct {
	Body     chain.Hash
	Round    uint64    // in which it was first proposed
	Leader   rule.Peer // of that round
	Rotation string    // what else the policy needs to name the next leader
}

// String is the value as traces and counterexamples show it.
func (v Value) String() string { return fmt.Sprintf("(%x by %v)", v.Body[:], v.Leader) }

// Vote is a prepare or a commit. The zero Vote stands for none.
type Vote struct {
	Timestamp uint64 // the round plus one
	Value     Value
}

// rotationBytes bounds Value.Rotation, for each member.
const rotationBytes = 4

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
	switch n := e.Members.Len(); {
	case v.Round > slot.Round:
		return fmt.Errorf("a value of round %d occurs in round %d", v.Round, slot.Round)
	case v.Leader >= rule.Peer(n):
		return fmt.Errorf("a value names leader %d, there are %d members", v.Leader, n)
	case len(v.Rotation) > rotationBytes*n:
		return fmt.Errorf("a value has %d bytes of rotation, limit is %d", len(v.Rotation), rotationBytes*n)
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
	v, last := f.Value, p.provenValue([]byte(e.LastProof))
	if leader := p.policy.Leader(e.Members, last, f.Slot.Round); f.Author != leader {
		return fmt.Errorf("member %d proposes in round %d, whose leader is %d", f.Author, f.Slot.Round, leader)
	}
	if leader := p.policy.Leader(e.Members, last, v.Round); v.Leader != leader {
		return fmt.Errorf("a value names leader %d for round %d, whose leader is %d", v.Leader, v.Round, leader)
	}
	if !slices.Contains(p.policy.Rotations(e.Members, last, v.Round), v.Rotation) {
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
