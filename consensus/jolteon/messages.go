package jolteon

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/chainrules"
	"github.com/synodkit/synod/consensus/internal/leaders"
	"github.com/synodkit/synod/consensus/rule"
)

// block is a block header. Votes repeat it, so a quorum certificate (QC) is of use without the
// proposal. The host holds the body.
type block struct {
	Round, Height uint64
	ParentRound   uint64
	Parent        chain.Hash // the parent's id
	Body          chain.Hash
	Excluded      exclusions
}

// genesis returns the root of an epoch, which is certified and committed by definition.
func genesis(e host.Epoch) block { return block{Height: e.First - 1} }

// Link implements chainrules.Header.
func (b block) Link() (height uint64, parent, body chain.Hash) { return b.Height, b.Parent, b.Body }

// ID implements chainrules.Header.
func (b block) ID() chain.Hash {
	raw := make([]byte, 0, 128)
	for _, n := range [...]uint64{b.Round, b.Height, b.ParentRound} {
		raw = binary.BigEndian.AppendUint64(raw, n)
	}
	raw = append(append(raw, b.Parent[:]...), b.Body[:]...)
	return chain.HashOf(append(raw, b.Excluded...))
}

// consecutive reports whether no round has failed between the block and its parent.
func (b block) consecutive() bool { return b.ParentRound+1 == b.Round }

// String is the block as traces and counterexamples show it.
func (b block) String() string {
	return fmt.Sprintf("(round %d on %d: %x)", b.Round, b.ParentRound, b.Body[:])
}

// messages declares what members sign. The slot of each is a round.
type messages struct {
	proposal, vote, orderVote *host.FactKind[uint64, block]
	timeout                   *host.FactKind[uint64, uint64] // the round of the author's highest QC
	proofs                    chainrules.Proofs[block]
}

func newMessages(s schedule) messages {
	votes := host.Admission[uint64, block]{View: chainrules.Position, Check: checkBlock}
	return messages{
		proposal: host.Facts("proposal", host.Admission[uint64, block]{
			View:   chainrules.Position,
			Check:  s.checkProposal,
			Lazy:   true, // any member can claim to be the leader after a QC: see ruleRegisterProposal
			Bodies: func(_ uint64, b block) []chain.Hash { return []chain.Hash{b.Body} },
		}),
		vote:      host.Facts("vote", votes),
		orderVote: host.Facts("order vote", votes),
		timeout:   host.Facts("timeout", host.Admission[uint64, uint64]{View: chainrules.Position, Check: checkTimeout}),
		proofs:    chainrules.NewProofs[block](),
	}
}

func checkBlock(e host.Epoch, f rule.Fact[uint64, block]) error {
	b, limit := f.Value, exclusionBytesMax*e.Members.Len()
	if b.Excluded.lasting() {
		limit = len(lastingTag) + leaders.NameBytes*e.Members.Len()
	}
	switch {
	case b.Excluded.lasting() && e.Version == 0:
		return errors.New("jolteon: a block is of version 1 of the rules")
	case b.Round != f.Slot:
		return fmt.Errorf("jolteon: a message of round %d has a block of round %d", f.Slot, b.Round)
	case b.ParentRound >= b.Round:
		return fmt.Errorf("jolteon: a block of round %d has a parent of round %d", b.Round, b.ParentRound)
	case b.Height < e.First || b.Height-e.First > b.ParentRound:
		return fmt.Errorf("jolteon: a block has height %d, outside of %d to %d", b.Height, e.First, e.First+b.ParentRound)
	case len(b.Excluded) > limit:
		return fmt.Errorf("jolteon: a block has %d bytes of excluded leaders, limit is %d", len(b.Excluded), limit)
	}
	return nil
}

// checkProposal takes the block's exclusions on trust, and in version 1 the leader that follows from its
// parent. RegisterProposal checks both once the parent is known.
func (s schedule) checkProposal(e host.Epoch, f rule.Fact[uint64, block]) error {
	if err := checkBlock(e, f); err != nil {
		return err
	}
	b, leader := f.Value, f.Author
	if !b.consecutive() {
		leader = s.afterTimeout(e, b.Round, b.Excluded.lasting())
	} else if !b.Excluded.lasting() {
		leader = s.originalLeader(e, b.Excluded, b.Round)
	}
	if f.Author != leader {
		return fmt.Errorf("jolteon: member %d proposes in round %d, whose leader is %d", f.Author, f.Slot, leader)
	}
	return nil
}

func checkTimeout(_ host.Epoch, f rule.Fact[uint64, uint64]) error {
	if f.Value >= f.Slot {
		return fmt.Errorf("jolteon: a timeout of round %d reports a QC of round %d", f.Slot, f.Value)
	}
	return nil
}
