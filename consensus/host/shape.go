package host

import (
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/bodies"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/consensus/internal/wire"
)

// shape is all that depends on how a protocol arranges its bodies. It has no state.
type shape interface {
	layout() bodies.Layout
	// chained reports whether a body names its height and its parent.
	chained() bool
	// decides reports whether a decision may have so many bodies.
	decides(count int) bool
	// proof returns consensus.Decided.Proof.
	proof(*decisions.Decision) []byte
	// reportedBytes returns the size for Built and Validated.
	reportedBytes(*bodies.Body) int

	// commit puts the builder's state into the envelope of a body with so many undecided ancestors.
	commit(envelope *wire.Body, ancestors int, at decisions.Tip)
	// commitsBelowTip reports whether a receiver may need an earlier digest than that of its tip.
	commitsBelowTip() bool
	// checkCommitment refuses a body whose commitment not every replica could check.
	checkCommitment(*bodies.Body) error
	// checkOrigin refuses a body that was not built for a request.
	checkOrigin(*bodies.Body, Validate) error
	// dissent returns the weight of the proposers whose bodies show another state than this replica's.
	dissent(proposals []*gate.Fact, held *bodies.Set, log *decisions.Log) consensus.Weight

	// retain keeps bodies for their proposals. It returns the proposals whose bodies are fetched without a
	// request, and the only bodies that are still worth a verdict, or nil if all are.
	retain(proposals []*gate.Fact, held *bodies.Set, self int) (fetched []*gate.Fact, wanted map[chain.Hash]bool)
}

func chooseShape(t Traits, kinds []*poolKind) shape {
	switch {
	case t.Merges && slices.ContainsFunc(kinds, func(k *poolKind) bool { return k.links != nil }):
		return dagShape{}
	case t.Merges:
		return batchShape{}
	case t.Forks:
		return forkShape{}
	case t.Speculates:
		return pipelineShape{}
	}
	return sequenceShape{}
}

// sequenceShape builds each body on a decided parent, and commits to the state after that.
type sequenceShape struct{}

func (sequenceShape) layout() bodies.Layout                    { return bodies.Sequence }
func (sequenceShape) chained() bool                            { return true }
func (sequenceShape) decides(count int) bool                   { return count == 1 }
func (sequenceShape) proof(d *decisions.Decision) []byte       { return d.WithoutPayload() }
func (sequenceShape) reportedBytes(*bodies.Body) int           { return 0 }
func (sequenceShape) commitsBelowTip() bool                    { return false }
func (sequenceShape) checkOrigin(*bodies.Body, Validate) error { return nil }

func (sequenceShape) commit(envelope *wire.Body, ancestors int, at decisions.Tip) {
	if ancestors < decisions.StateLagMax {
		envelope.StateLag, envelope.State = uint8(ancestors+1), at.State
	}
}

func (sequenceShape) checkCommitment(b *bodies.Body) error {
	if b.StateLag > 1 {
		return fmt.Errorf("the body commits to a state %d heights back instead of 1", b.StateLag)
	}
	return nil
}

func (sequenceShape) dissent([]*gate.Fact, *bodies.Set, *decisions.Log) consensus.Weight { return 0 }

func (sequenceShape) retain(proposals []*gate.Fact, _ *bodies.Set, _ int) ([]*gate.Fact, map[chain.Hash]bool) {
	return proposals, nil
}

// pipelineShape builds on a few undecided bodies, and commits to the builder's last applied state.
type pipelineShape struct{ sequenceShape }

func (pipelineShape) layout() bodies.Layout              { return bodies.Tree }
func (pipelineShape) commitsBelowTip() bool              { return true }
func (pipelineShape) checkCommitment(*bodies.Body) error { return nil }

// forkShape builds on branches of any length. It commits to no state, because the builder's last
// decision may be too far from those of the others to compare.
type forkShape struct{ sequenceShape }

func (forkShape) layout() bodies.Layout                 { return bodies.Tree }
func (forkShape) commit(*wire.Body, int, decisions.Tip) {}

func (forkShape) checkCommitment(b *bodies.Body) error {
	if b.StateLag != 0 {
		return errors.New("the body commits to a state")
	}
	return nil
}

// batchShape decides many bodies at once. They have no position and, as with forks, commit to no state.
type batchShape struct{ forkShape }

func (batchShape) layout() bodies.Layout              { return bodies.Unordered }
func (batchShape) chained() bool                      { return false }
func (batchShape) decides(int) bool                   { return true }
func (batchShape) proof(d *decisions.Decision) []byte { return d.Raw }
func (batchShape) reportedBytes(b *bodies.Body) int   { return len(b.Raw) }
