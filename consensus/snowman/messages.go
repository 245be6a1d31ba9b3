package snowman

import (
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// query asks for a member's preference, and chits answers it. Both also tell the sender's.
type (
	query preference
	chits preference

	preference struct {
		Batch   uint64       // of the polls that ask
		Applied uint64       // by the sender
		Height  uint64       // the first that the asker has not accepted
		Chain   []chain.Hash // the sender's accepted and preferred blocks from that height on
	}
)

// proposalSlot gives a member two proposals at each height. The second is for when the parent of its
// first has lost.
type proposalSlot struct {
	Height        uint64
	ParentDecided bool
}

// messages declares what members exchange. The host's rounds are heights.
type messages struct {
	proposal   *host.FactKind[proposalSlot, block]
	acceptance *host.FactKind[uint64, chain.Hash]
	direct     *canon.Codec
}

func newMessages() messages {
	return messages{
		proposal: host.Facts("proposal", host.Admission[proposalSlot, block]{
			View:   func(s proposalSlot) host.View { return viewOf(s.Height) },
			Check:  checkProposal,
			Lazy:   true, // any member may propose at any height: see ruleIssue
			Bodies: func(_ proposalSlot, b block) []chain.Hash { return []chain.Hash{b.ID} },
		}),
		acceptance: host.Facts("acceptance", host.Admission[uint64, chain.Hash]{View: viewOf}),
		direct:     canon.NewCodec(query{}, chits{}),
	}
}

func viewOf(height uint64) host.View { return host.View{Round: height} }

func checkProposal(_ host.Epoch, f rule.Fact[proposalSlot, block]) error {
	if f.Value.Height != f.Slot.Height {
		return fmt.Errorf("snowman: a proposal for height %d has a block of height %d", f.Slot.Height, f.Value.Height)
	}
	return nil
}

func (m messages) verifyDecision(e host.Epoch, d host.Decide, c host.Certificate) error {
	if len(d.Bodies) != 1 || len(d.Proof) > 0 {
		return fmt.Errorf("%w: snowman: %d bodies and %d bytes of proof, want 1 and 0", consensus.ErrCertificate, len(d.Bodies), len(d.Proof))
	}
	if has, needs := m.acceptance.Weight(c, d.Height, d.Bodies[0]), consensus.TwoThirds(e.Members.Total()); has < needs {
		return fmt.Errorf("%w: snowman: height %d is accepted by weight %d, and needs %d", consensus.ErrCertificate, d.Height, has, needs)
	}
	return nil
}
