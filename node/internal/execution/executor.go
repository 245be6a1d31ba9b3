package execution

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
)

// Executor applies blocks with the checks that the ledger's optional interfaces allow.
type Executor struct {
	Pending Pending
	HaltAt  chain.BlockNo // the last block to execute, or 0; set before any other use

	base    Ledger
	ext     Extensions
	genesis ledger.Epoch

	differing atomic.Pointer[ledger.RootError]
	calls     atomic.Int32 // of the ledger, that are running
}

// New returns an executor. The validators are those of genesis for ever unless ext.Staked is set.
func New(l Ledger, ext Extensions, genesis ledger.Epoch) *Executor {
	return &Executor{base: l, ext: ext, genesis: genesis}
}

// Staked reports whether the validators come from the ledger's state.
func (x *Executor) Staked() bool { return x.ext.Staked != nil }

// Genesis returns the first validators.
func (x *Executor) Genesis() ledger.Epoch { return x.genesis }

// Apply implements chainsel.Ledger. It does not execute a block again that the engine has added.
func (x *Executor) Apply(s any, b chain.Block) (any, error) {
	if known, ok := x.Pending.Get(b.Header.Hash()); ok {
		return known.State, nil
	}
	if err := x.Halt(b.Header.BlockNo()-1, s); err != nil {
		return s, err
	}
	x.calls.Add(1)
	defer x.calls.Add(-1)
	after, err := x.base.Apply(s, b)
	if roots, ok := errors.AsType[*ledger.RootError](err); ok && roots.Height == 0 {
		err = fmt.Errorf("%w: %w", &ledger.RootError{Height: b.Header.BlockNo(), Block: roots.Block, Local: roots.Local}, err)
	}
	if err == nil {
		err = x.checkRoot(after, b)
	}
	if roots, ok := errors.AsType[*ledger.RootError](err); ok {
		x.differing.Store(roots)
	}
	if err == nil && x.ext.Staked != nil {
		next, _ := x.ext.Staked.EpochAt(after, b.Header.Slot())
		err = next.Validate()
	}
	return after, err
}

// MigrateAhead calls Extensions.MigrateAhead for the children of b, unless the node halts before those.
func (x *Executor) MigrateAhead(ctx context.Context, b Executed, final chain.BlockNo) {
	if x.Halt(b.Tip.BlockNo, b.State) != nil {
		return
	}
	x.calls.Add(1)
	defer x.calls.Add(-1)
	x.ext.MigrateAhead(ctx, b.State, final)
}

// Busy reports whether the ledger is migrating, or building or applying a block, at this moment.
func (x *Executor) Busy() bool { return x.calls.Load() > 0 }

// Differing describes the last block whose root was not the one that this node computed, or is nil.
func (x *Executor) Differing() *ledger.RootError { return x.differing.Load() }

func (x *Executor) checkRoot(after any, b chain.Block) error {
	if x.ext.Rooted == nil {
		return nil
	}
	want, ok := x.ext.Rooted.BlockRoot(b)
	if !ok {
		return nil
	}
	if got := x.ext.Rooted.StateRoot(after); got != want {
		return &ledger.RootError{Height: b.Header.BlockNo(), Block: want, Local: got}
	}
	return nil
}

// Checked adds the comparison of roots to a Decode function, which may be nil.
func (x *Executor) Checked(decode func(io.Reader, chain.Block) (any, error)) func(io.Reader, chain.Block) (any, error) {
	if decode == nil {
		return nil
	}
	return func(r io.Reader, after chain.Block) (any, error) {
		s, err := decode(r, after)
		if err == nil {
			err = x.checkRoot(s, after)
		}
		return s, err
	}
}

// EpochAt returns the epoch of a slot after state s, as ledger.Staked does.
func (x *Executor) EpochAt(s any, slot chain.Slot) (e ledger.Epoch, settled bool) {
	if x.ext.Staked == nil {
		return x.genesis, true
	}
	return x.ext.Staked.EpochAt(s, slot)
}

// EpochAfter returns the epoch that decides the child of a block.
func (x *Executor) EpochAfter(b Executed) ledger.Epoch {
	e, _ := x.EpochAt(b.State, b.Tip.Point.Slot)
	return e
}

// Seal returns the header proof of a block without forks: the digest of the next validator set if
// the block changes the set, else nothing. The outgoing validators thereby certify their successors.
func (x *Executor) Seal(parent, b Executed) []byte {
	next := x.EpochAfter(b)
	if x.ext.Staked == nil || next.SameSet(x.EpochAfter(parent)) {
		return nil
	}
	digest := next.SetHash()
	return digest[:]
}

// CheckUnsigned checks by itself the header of a chain without forks.
func (x *Executor) CheckUnsigned(h *chain.Header) error {
	if n := len(h.Proof()); h.Slot() == 0 || n > 0 && (x.ext.Staked == nil || n != len(chain.Hash{})) {
		return fmt.Errorf("node: header %v: slot 0, or a proof that no order makes", h.Tip())
	}
	return nil
}

// Add validates a block of a chain without forks and keeps its state.
func (x *Executor) Add(parent Executed, b chain.Block) (child Executed, err error) {
	if err := x.CheckUnsigned(b.Header); err != nil {
		return child, err
	}
	state, err := x.Apply(parent.State, b)
	if err != nil {
		return child, err
	}
	child = Executed{b.Header.Tip(), state, b}
	if want := x.Seal(parent, child); !bytes.Equal(want, b.Header.Proof()) {
		return child, fmt.Errorf("%w: block %d announces the change [%x], this node computed [%x]", ledger.ErrValidators, child.Tip.BlockNo, b.Header.Proof(), want)
	}
	x.Pending.Put(child)
	return child, nil
}
