package order

import (
	"context"
	"errors"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/stm"
)

type (
	// since asks for a chain's blocks from a number on; since 0, when there is none, for the badge of who has it.
	since struct {
		_      struct{} `cbor:",toarray"`
		Number uint64
	}
	// run is some of them, in order; none if the chain is shorter.
	run struct {
		_      struct{} `cbor:",toarray"`
		Badge  badge
		Blocks [][]byte
	}
)

var blocks = request.Kind[since, run]{Name: "blocks", Version: 2, QuestionBytes: 16, AnswerBytes: 4 << 20, Within: 10 * time.Second}

const runMax = 1000 // blocks in an answer, which also ends with the one that exceeds postBytes

// gap is what a chain lacks of a snapshot. Members trust each other, so that any of them may fill it.
type gap struct {
	*door
	upto   *stm.Var[chain.BlockNo]
	taken  *stm.Var[bool]  // by the session that fills it now
	failed *stm.Var[error] // why it cannot be filled
}

func newGap(d *door) *gap {
	return &gap{d, stm.NewVar(chain.BlockNo(0)).Label("blocks missing"), stm.NewVar(false), stm.NewVar[error](nil)}
}

// close waits until the chain has a block of that number.
func (g *gap) close(ctx context.Context, upto chain.BlockNo) error {
	if err := stm.Do(ctx, func(tx *stm.Tx) error { g.upto.Set(tx, upto); return nil }); err != nil {
		return err
	}
	return stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(!g.open(tx)); return g.failed.Get(tx) })
}

func (g *gap) open(tx *stm.Tx) bool {
	c := g.up.Get(tx)
	return c != nil && g.failed.Get(tx) == nil && c.Tip(tx).BlockNo < g.upto.Get(tx)
}

// fill asks a peer for what is missing, whenever something is and no other session does.
func (g *gap) fill(ctx context.Context, c p2p.Conn) error {
	peer := blocks.Start(ctx, c)
	defer func() { _ = peer.Close() }() // its error has been returned
	hello, err := peer.Ask(since{})
	if err == nil {
		_, err = g.admit(ctx, c.Peer, hello.Badge)
	}
	if err != nil {
		return err
	}
	for {
		upto, err := stm.Atomically(ctx, func(tx *stm.Tx) (chain.BlockNo, error) {
			tx.Check(g.open(tx) && !g.taken.Get(tx))
			g.taken.Set(tx, true)
			return g.upto.Get(tx), nil
		})
		if err != nil {
			return err
		}
		n, err := g.fetch(ctx, c.Peer, peer, upto)
		err = errors.Join(err, stm.Do(env.WithoutCancel(ctx), func(tx *stm.Tx) error { g.taken.Set(tx, false); return nil }))
		if err == nil && n == 0 { // this one is behind too
			err = env.Sleep(ctx, patienceMin)
		}
		if err != nil {
			return err
		}
	}
}

// fetch appends one answer of a peer, and returns how many blocks that was. What follows upto is left to the replica, which goes on as soon as that is there.
func (g *gap) fetch(ctx context.Context, from p2p.PeerID, peer request.Asker[since, run], upto chain.BlockNo) (int, error) {
	to, err := stm.Query(ctx, g.running)
	if err != nil {
		return 0, err
	}
	tip, err := stm.Query(ctx, to.Tip)
	if err != nil {
		return 0, err
	}
	got, err := peer.Ask(since{Number: uint64(tip.BlockNo) + 1})
	if err != nil {
		return 0, err
	}
	lacks := min(len(got.Blocks), int(upto-tip.BlockNo))
	for _, raw := range got.Blocks[:lacks] {
		b, err := chain.DecodeBlock(raw)
		if err != nil {
			return 0, g.blame(ctx, from, err)
		}
		err = to.Append(ctx, b)
		if errors.Is(err, node.ErrNotNext) { // either chain may be the wrong one
			err = g.blame(ctx, from, p2p.Unproven(err))
		} else if errors.Is(err, chainsel.ErrInvalid) {
			return 0, stm.Do(ctx, func(tx *stm.Tx) error { g.failed.Set(tx, ledgerDiffers(err)); return nil })
		}
		if err != nil {
			return 0, err
		}
	}
	return lacks, nil
}

// serve is the other side.
func (g *gap) serve(ctx context.Context, c p2p.Conn) error {
	return blocks.Serve(ctx, c, func(ctx context.Context, q since) (out run, err error) {
		if q.Number == 0 {
			out.Badge, err = g.badge(ctx)
			return out, err
		}
		of, err := stm.Query(ctx, g.running)
		for n, bytes := chain.BlockNo(q.Number), 0; err == nil && len(out.Blocks) < runMax && bytes < postBytes; n++ {
			var b chain.Block
			if b, err = of.Block(ctx, n); errors.Is(err, chainsel.ErrNotFound) {
				return out, nil
			}
			if err == nil {
				out.Blocks, bytes = append(out.Blocks, b.Bytes()), bytes+len(b.Bytes())
			}
		}
		return out, err
	})
}
