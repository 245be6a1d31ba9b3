package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/stm"
)

// trialsMax bounds the blocks tried in search of one that the ledger accepts.
const trialsMax = 64

// builder makes unsigned blocks for one slot, from the selection and the pool of one moment.
type builder[S, X any] struct {
	cfg     *Config[S, X]
	applier chainsel.Ledger[S]
	on      executed[S]
	pool    mempool.Snapshot[S, X]
	slot    chain.Slot

	taken map[chain.Hash]bool // transactions of the pool that an ancestor holds
	tried executed[S]         // the last block that the ledger accepted
	local error               // the first local failure, after which no refusal is a verdict
}

// draft is the result of a build.
type draft struct {
	block    chain.Block         // one that the ledger accepts; its Header is nil if none was found
	err      error               // why the ledger refused the first attempt, if it did
	rejected []mempool.Rejection // transactions that it refuses even alone in a block
}

func (n *Node[S, X]) builder(tx *stm.Tx, slot chain.Slot) *builder[S, X] {
	return &builder[S, X]{cfg: &n.cfg, applier: n.exec, on: n.head(tx), pool: n.pool.Snapshot(tx), slot: slot}
}

// candidates returns the pending transactions that fit into the block.
func (b *builder[S, X]) candidates() []mempool.Entry[X] {
	return b.pool.FitWithout(b.taken, b.on.tip, b.on.state, b.cfg.BodyBytesMax)
}

func (b *builder[S, X]) body(entries []mempool.Entry[X]) []byte {
	txs := slices.Grow([]X(nil), len(entries))
	for _, e := range entries {
		txs = append(txs, e.X)
	}
	return b.cfg.Ledger.Body(b.on.state, b.slot, txs)
}

func (b *builder[S, X]) block(entries []mempool.Entry[X]) (chain.Block, error) {
	body, tip := b.body(entries), b.on.tip
	var proof []byte
	if b.cfg.Engine.Forks != nil { // a ledger may rely on the length of a leader's signature
		proof = make([]byte, sign.SignatureBytes)
	}
	header := chain.NewHeader(chain.Fields{
		Slot: b.slot, BlockNo: tip.BlockNo + 1, Prev: tip.Point.Hash, BodyHash: chain.HashOf(body), BodySize: uint32(len(body)),
	}, proof)
	if len(body) > chain.BodyBytesMax {
		return chain.NewBlock(header, body) // returns ErrTooLong; other bodies skip it to avoid a second hash
	}
	return chain.Block{Header: header, Body: body}, nil
}

// try returns the block of these transactions if the ledger accepts it.
func (b *builder[S, X]) try(entries ...mempool.Entry[X]) (chain.Block, error) {
	block, err := b.block(entries)
	if err == nil {
		err = b.execute(block)
	}
	if err != nil {
		return chain.Block{}, err
	}
	return block, nil
}

func (b *builder[S, X]) execute(block chain.Block) error {
	if b.local != nil {
		return b.local
	}
	state, err := b.applier.Apply(b.on.state, block)
	if err == nil {
		b.tried = executed[S]{block.Header.Tip(), state, block}
	} else if errors.Is(err, ledger.ErrLocal) {
		b.local = err
	}
	return err
}

// check is Ledger.Check, and notes a local failure.
func (b *builder[S, X]) check(s S, x X) (S, error) {
	after, err := b.cfg.Ledger.Check(s, x)
	if errors.Is(err, ledger.ErrLocal) {
		b.local = cmp.Or(b.local, err)
	}
	return after, err
}

// build makes a block that the ledger accepts, leaving out the transactions that it does not.
func (b *builder[S, X]) build() draft { return b.buildFrom(b.candidates()) }

func (b *builder[S, X]) buildFrom(entries []mempool.Entry[X]) (d draft) {
	if d.block, d.err = b.try(entries...); d.err == nil {
		return d
	}
	if empty, err := b.try(); err == nil { // otherwise a refusal says nothing about a transaction
		d.block = empty
		entries, d.rejected = b.screen(entries)
	}
	if block := b.grow(entries); block.Header != nil {
		d.block = block
	}
	d.err = cmp.Or(b.local, d.err)
	return d
}

// screen tries each transaction alone in a block. One that depends on another pending transaction
// cannot be tried, and passes.
func (b *builder[S, X]) screen(entries []mempool.Entry[X]) (passed []mempool.Entry[X], rejected []mempool.Rejection) {
	for _, e := range entries {
		if _, err := b.check(b.on.state, e.X); err == nil {
			if _, err := b.try(e); err != nil {
				rejected = append(rejected, mempool.Rejection{ID: e.ID, Err: fmt.Errorf("passes Check but fails in a block: %w", err)})
				continue
			}
		}
		passed = append(passed, e)
	}
	return passed, rejected
}

// grow returns the fullest block that it finds, or the zero block. It adds transactions in runs that
// halve when the ledger refuses and double when it accepts. One that fails only after others is left
// for a later block: the cause may be a limit on the whole block.
func (b *builder[S, X]) grow(rest []mempool.Entry[X]) (best chain.Block) {
	var kept []mempool.Entry[X]
	state, run := b.on.state, len(rest)
	for trial := 0; trial < trialsMax && len(rest) > 0; trial++ {
		run = min(run, len(rest))
		longer, after := kept, state
		for _, e := range rest[:run] {
			if next, err := b.check(after, e.X); err == nil {
				longer, after = append(longer, e), next
			}
		}
		switch block, err := b.try(longer...); {
		case err == nil:
			best, kept, state, rest, run = block, longer, after, rest[run:], 2*run
		case run > 1:
			run /= 2
		default:
			rest = rest[1:]
		}
	}
	return best
}

// settle reports a refusal that a build has met and removes the rejected transactions from the pool.
func (n *Node[S, X]) settle(ctx context.Context, d draft) error {
	if d.err == nil {
		return nil
	}
	if errors.Is(d.err, ledger.ErrLocal) {
		return n.stop(ctx, fmt.Errorf("node: building a block: %w", d.err))
	}
	n.warn(ctx, "own block", PeerEvent{Kind: OwnBlockRefused, Peer: n.cfg.Network.Self(), Err: fmt.Errorf(
		"node: the ledger refuses a block of its own making, %d transactions are rejected: %w", len(d.rejected), d.err)})
	return n.pool.Reject(ctx, d.rejected...)
}
