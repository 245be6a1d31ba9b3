package host

import (
	"bytes"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host/internal/bodies"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/stm"
)

// BranchMax is how many payloads of a [Branch] the host takes. It bounds the host's memory however
// far finality lags.
const BranchMax = 32

// Producer is a consensus.App for a protocol with Traits.Gadget. Its payloads are made and chosen
// elsewhere, and the protocol only finalizes them.
type Producer interface {
	// Branch returns the best chain, or nil. The host takes it when the pointer changes, and ignores
	// it unless it begins after [Replica.Height]. It may be called by any task.
	Branch(tx *stm.Tx) *Branch
}

// Branch is the oldest undecided part of a producer's best chain. It is immutable.
type Branch struct {
	After    uint64   // the applied height that it extends
	Payloads [][]byte // valid, oldest first; one that changes the members is the last

	// Forced makes the host decide the first payload without a vote. Such a decision has no
	// certificate and is not passed to peers: each replica must force it by itself.
	Forced bool
}

// Selected tells a gadget's rules the producer's best chain. All replicas have the same hashes for
// the same chain. The bodies are valid, and durable before any later fact leaves.
type Selected struct {
	First  uint64 // the height of Bodies[0]
	Bodies []chain.Hash
}

// branchFollower makes bodies of a Producer's payloads.
type branchFollower struct {
	producer Producer // nil unless the protocol is a gadget
	format   wire.Format
	bodies   *bodies.Set
	rules    *rulesQueue

	branch  *Branch        // the last that was taken
	wrapped []*bodies.Body // its bodies
}

// poll returns the producer's branch if it is new and extends the applied height.
func (f *branchFollower) poll(tx *stm.Tx, applied uint64) *Branch {
	if f.producer != nil {
		if b := f.producer.Branch(tx); b != nil && b != f.branch && b.After == applied {
			return b
		}
	}
	return nil
}

// take tells the rules of a branch. It returns the body that the branch forces, or nil.
func (f *branchFollower) take(branch *Branch) (forced *bodies.Body) {
	var wrapped []*bodies.Body
	selected := Selected{First: branch.After + 1}
	for _, payload := range branch.Payloads[:min(len(branch.Payloads), BranchMax)] {
		b := f.bodies.Add(f.wrap(wrapped, payload))
		f.bodies.MarkValid(nil, b)
		wrapped, selected.Bodies = append(wrapped, b), append(selected.Bodies, b.Hash)
	}
	f.branch, f.wrapped = branch, wrapped
	f.rules.post(selected)
	if branch.Forced && len(wrapped) > 0 {
		return wrapped[0]
	}
	return nil
}

// wrap returns the body of a payload on top of pending. It names no author, so it is the same on
// every replica.
func (f *branchFollower) wrap(pending []*bodies.Body, payload []byte) *bodies.Body {
	height, parent := f.bodies.PositionAfter(pending)
	if i := slices.IndexFunc(f.wrapped, func(b *bodies.Body) bool { return b.Parent == parent && bytes.Equal(b.Payload, payload) }); i >= 0 {
		return f.wrapped[i]
	}
	return bodies.Encode(f.format, wire.Body{Height: height, Parent: parent, Payload: payload})
}

// isForced reports whether an encoded decision comes from Branch.Forced.
func (p *family) isForced(decision []byte) bool {
	if !p.traits.Gadget {
		return false
	}
	d, err := p.Format.DecodeDecision(decision)
	return err == nil && len(d.Facts) == 0
}
