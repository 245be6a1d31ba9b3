package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/consensus/leaderschedule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/stm"
)

// ErrNotNext says that a block does not stand on the end of the chain.
var ErrNotNext = errors.New("node: not the next block")

// Order agrees with its like on the next block, for good: then there are no forks, and no leaders by turn. A node that has one talks to peers by its sessions instead
// of chain-sync and block-fetch; all else is the same. Package order has some.
//
// An Order that votes with a key of the genesis should also have the method MemberKey() sign.PrivateKey.
// Its peers then always follow it, and notice if it loses its store ([ErrStoreLost]).
type Order interface {
	// Name tells ways to make a chain apart: a store keeps to the one of its first start.
	Name() string
	// Run takes part until ctx ends; an error ends the node.
	Run(ctx context.Context, c Chain) error
	// Sessions are the protocols by which orders talk. They may begin before Run.
	Sessions() []Session
}

// Session is a protocol with both sides, neither of which returns nil while the peer is there.
type Session struct {
	Protocol *table.Protocol
	Start    func(ctx context.Context, c p2p.Conn) error
	Serve    func(ctx context.Context, c p2p.Conn) error

	// Since is the first node-to-node version that has the protocol. The session is not opened with
	// older peers. Zero means all versions.
	Since uint16
}

// Past is a chain that can be read.
type Past interface {
	// Block is the chain's block of that number; chainsel.ErrNotFound if there is none.
	Block(ctx context.Context, number chain.BlockNo) (chain.Block, error)
}

// Chain is a node as its [Order] sees it.
type Chain interface {
	Past
	End
	Court
	// Self is the identity by which peers know the node.
	Self() p2p.PeerID
	// Make makes the next block out of what waits, leaving out what the ledger refuses. If the ledger
	// accepts no block at all, the result is an empty one that Check refuses.
	Make(ctx context.Context, slot chain.Slot) (chain.Block, error)
	// Check judges another's next block. An error refuses it: ErrNotNext, or the ledger's.
	Check(ctx context.Context, b chain.Block) error
	// Append puts a block at the end. The last ones may be gone after a power loss: then the order, which has them durably, appends the same again. One that is there already changes nothing; one in whose place another stands, or which comes too early, is
	// ErrNotNext; chainsel.ErrInvalid is the ledger's verdict.
	Append(ctx context.Context, b chain.Block) error
}

// Court hears of those who break the order's protocol.
type Court interface {
	// Blame tells of a peer. That bans it, unless err is marked by [p2p.Unproven].
	Blame(ctx context.Context, peer p2p.PeerID, err error)
	// Accuse tells of a member, and proves it. The first case of each is kept, durably, for [Node.Equivocations].
	Accuse(ctx context.Context, e *Equivocation) error
}

// End is where a chain goes on.
type End interface {
	// Tip is the end of the chain.
	Tip(tx *stm.Tx) chain.Tip
	// Waiting reports that there is a transaction for the next block.
	Waiting(tx *stm.Tx) bool
}

// ordered is a node as a Chain.
type ordered[S, X any] struct {
	*Node[S, X]
	made *stm.Var[chain.Hash] // of the last block made here: who makes blocks and who appends them may be two tasks
}

func (o *ordered[S, X]) Block(ctx context.Context, number chain.BlockNo) (chain.Block, error) {
	h, err := o.chain.At(ctx, number)
	if err != nil {
		return chain.Block{}, err
	}
	return o.chain.Block(ctx, h.Point())
}

func (o *ordered[S, X]) Self() p2p.PeerID { return o.cfg.Network.Self() }

// Waiting looks at the pool once it knows of the tip: until then it still has what is in the last block.
func (o *ordered[S, X]) Waiting(tx *stm.Tx) bool {
	s := o.pool.Snapshot(tx)
	return s.Len > 0 && s.Tip == o.Tip(tx)
}

func (o *ordered[S, X]) Make(ctx context.Context, slot chain.Slot) (chain.Block, error) {
	b, err := stm.Query(ctx, func(tx *stm.Tx) *builder[S, X] { return o.builder(tx, slot) })
	if err != nil {
		return chain.Block{}, err
	}
	d := b.build()
	if err := o.settle(ctx, d); err != nil {
		return chain.Block{}, err
	}
	if d.block.Header == nil {
		if d.block, err = b.block(nil); err != nil {
			return chain.Block{}, err
		}
	}
	return d.block, stm.Do(ctx, func(tx *stm.Tx) error { o.made.Set(tx, d.block.Header.Hash()); return nil })
}

func (o *ordered[S, X]) Check(ctx context.Context, b chain.Block) error {
	sel, err := stm.Query(ctx, o.Selection)
	if err != nil {
		return err
	}
	tip, h := sel.Tip(), b.Header
	if h.BlockNo() != tip.BlockNo+1 || h.Prev() != tip.Point.Hash || h.Slot() <= tip.Point.Slot {
		return fmt.Errorf("%w: %v after %v", ErrNotNext, h.Tip(), tip)
	}
	own := o.made.Load(ctx) == h.Hash()
	var later *leaderschedule.LaterError
	if err := o.schedule.CheckTime(env.Now(ctx), h.Slot()); err != nil && !errors.As(err, &later) && !own {
		o.warnClock(ctx, "", err)
		return err
	}
	if err := unsigned(h); err != nil {
		return err
	}
	if _, err = o.ledger.Apply(sel.State, b); err != nil && !own {
		o.warn(ctx, "proposal", PeerEvent{Kind: Disagreed, Err: fmt.Errorf("node: the ledger refuses the proposed block %v: %w", h.Tip(), err)})
	}
	return err
}

// unsigned is what is to be known of a header by itself: its order vouches for it.
func unsigned(h *chain.Header) error {
	if h.Slot() == 0 || len(h.Proof()) > 0 {
		return fmt.Errorf("node: header %v: slot 0, or a proof that no order makes", h.Tip())
	}
	return nil
}

func (o *ordered[S, X]) Append(ctx context.Context, b chain.Block) error {
	tip, err := stm.Query(ctx, o.Tip)
	if err != nil {
		return err
	}
	h := b.Header
	if h.BlockNo() <= tip.BlockNo {
		there, err := o.chain.At(ctx, h.BlockNo())
		if err == nil && there.Hash() != h.Hash() {
			err = fmt.Errorf("%w: %v is there, not %v", ErrNotNext, there.Tip(), h.Tip())
		}
		return err
	}
	if h.BlockNo() != tip.BlockNo+1 || h.Prev() != tip.Point.Hash {
		return fmt.Errorf("%w: %v after %v", ErrNotNext, h.Tip(), tip)
	}
	added, err := o.chain.AddBlock(ctx, b)
	if err != nil {
		return err
	}
	r, err := added.Wait(ctx)
	switch {
	case err != nil:
		return err
	case r.Err != nil:
		return fmt.Errorf("node: block %v: %w", h.Tip(), r.Err)
	case r.Verdict != chainsel.Extended:
		return fmt.Errorf("node: block %v: %v", h.Tip(), r.Verdict)
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		if o.made.Get(tx) == h.Hash() {
			o.forged.Set(tx, o.forged.Get(tx)+1)
		}
		return nil
	})
}

func (o *ordered[S, X]) Accuse(ctx context.Context, e *Equivocation) error {
	return o.witnessed(ctx, o.evidence.keep(ctx, e))
}

func (o *ordered[S, X]) Blame(ctx context.Context, peer p2p.PeerID, err error) {
	o.report(ctx, &p2p.Violation{Peer: peer, Protocol: "order", State: "said", Kind: p2p.Invalid, Err: err})
}
