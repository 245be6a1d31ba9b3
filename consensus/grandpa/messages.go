package grandpa

import (
	"encoding/binary"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/chainrules"
	"github.com/synodkit/synod/consensus/rule"
)

// message is what a voter signs. Its slot is a round.
type message = rule.Fact[uint64, branch]

type messages struct {
	prevote, precommit *host.FactKind[uint64, branch]
	hint               *host.FactKind[uint64, branch] // the primary's estimate of the round before
	suggestion         *host.FactKind[uint64, branch] // the primary's best chain
}

func newMessages() messages {
	view := func(round uint64) host.View { return host.View{Round: round} }
	head := func(_ uint64, b branch) []chain.Hash { return []chain.Hash{b.Path.last()} }
	return messages{
		prevote:    host.Facts("prevote", host.Admission[uint64, branch]{View: view, Check: checkVote}),
		precommit:  host.Facts("precommit", host.Admission[uint64, branch]{View: view, Check: checkVote}),
		hint:       host.Facts("hint", host.Admission[uint64, branch]{View: view, Check: checkPrimary}),
		suggestion: host.Facts("suggestion", host.Admission[uint64, branch]{View: view, Check: checkPrimary, Bodies: head}),
	}
}

// primary is Derive-Primary.
func primary(e host.Epoch, round uint64) rule.Peer { return rule.Peer(round % uint64(e.Members.Len())) }

func checkVote(e host.Epoch, m message) error {
	switch p := m.Value.Path; {
	case m.Slot == 0 || m.Value.After < e.First-1:
		return fmt.Errorf("grandpa: a message has round %d and base %d, want at least 1 and %d", m.Slot, m.Value.After, e.First-1)
	case len(p)%hashBytes != 0 || p.len() > host.BranchMax:
		return fmt.Errorf("grandpa: a message has a path of %d bytes, want up to %d hashes of %d", len(p), host.BranchMax, hashBytes)
	}
	return nil
}

func checkPrimary(e host.Epoch, m message) error {
	if want := primary(e, m.Slot); m.Author != want || m.Value.Path == "" {
		return fmt.Errorf("grandpa: voter %d proposes %d blocks in round %d, want 1 or more from voter %d", m.Author, m.Value.Path.len(), m.Slot, want)
	}
	return checkVote(e, m)
}

// proofOf returns the part of a justification that is not its precommits.
func proofOf(round uint64) []byte { return binary.BigEndian.AppendUint64(nil, round) }

// roundOf returns 0 for a forced decision or a malformed proof.
func roundOf(d host.Decide) uint64 {
	if len(d.Proof) != 8 {
		return 0
	}
	return binary.BigEndian.Uint64(d.Proof)
}

func (m messages) verifyDecision(e host.Epoch, d host.Decide, c host.Certificate) error {
	return justifies(e, d, m.precommit.Cited(c))
}

// justifies checks a Finalizing Justification, whose precommits are distinct. Those for other blocks
// are no fault: an equivocator's may well be below the target.
func justifies(e host.Epoch, d host.Decide, precommits []message) error {
	round, voters := roundOf(d), e.Members
	if round == 0 || len(d.Bodies) != 1 {
		return fmt.Errorf("%w: a justification has round %d and %d blocks, want a round from 1 and one block", consensus.ErrCertificate, round, len(d.Bodies))
	}
	support, seen := consensus.NewTally[bool](voters), map[rule.Peer]int{}
	for _, m := range precommits {
		// The host admits two values of a voter, and those that a correct voter shares.
		if seen[m.Author]++; m.Slot != round || seen[m.Author] > voters.Len()+2 || checkVote(e, m) != nil {
			return fmt.Errorf("%w: the justification of round %d is padded with a precommit of voter %d in round %d", consensus.ErrCertificate, round, m.Author, m.Slot)
		}
		if body, ok := m.Value.at(d.Height); ok && body == d.Bodies[0] || seen[m.Author] > 1 {
			support.Add(int(m.Author), true)
		}
	}
	return chainrules.CheckWeight(d, support.Any(), consensus.TwoThirds(voters.Total()))
}
