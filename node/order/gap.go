package order

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/internal/gap"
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

// fillGap asks a peer for what is missing, whenever something is and no other session does.
func (l *log) fillGap(ctx context.Context, c p2p.Conn) error {
	peer := blocks.Start(ctx, c)
	defer func() { _ = peer.Close() }() // its error has been returned
	hello, err := peer.Ask(since{})
	if err == nil {
		_, err = l.admit(ctx, c.Peer, hello.Badge)
	}
	if err != nil {
		return err
	}
	for source := l.gap.NewSource(); ; {
		source.Essential = true // only members are admitted
		var n int
		err := source.Fill(ctx, func(first, _ chain.BlockNo) (gap.Answer, error) {
			got, err := peer.Ask(since{Number: uint64(first)})
			n = len(got.Blocks)
			return gap.NewAnswer(got.Blocks, runMax, postBytes), err
		}, func(_ chain.BlockNo, raw []byte) error { return l.appendFetched(ctx, c.Peer, raw) })
		if err == nil && n == 0 { // this one is behind too
			err = env.Sleep(ctx, patienceMin)
		}
		if err != nil {
			return err
		}
	}
}

// appendFetched appends a block of a peer's answer.
func (l *log) appendFetched(ctx context.Context, from p2p.PeerID, raw []byte) error {
	to, err := stm.Query(ctx, l.running)
	if err != nil {
		return err
	}
	b, err := chain.DecodeBlock(raw)
	if err != nil {
		return l.blame(ctx, from, err)
	}
	switch err = to.Append(ctx, b); {
	case errors.Is(err, node.ErrNotNext): // either chain may be the wrong one
		return l.blame(ctx, from, p2p.Unproven(err))
	case errors.Is(err, chainsel.ErrInvalid):
		return l.gap.Fail(ctx, fmt.Errorf("%w; restart it with the leader's version of the ledger: %w", ErrDiverged, err))
	}
	return err
}

// serveBlocks is the other side.
func (l *log) serveBlocks(ctx context.Context, c p2p.Conn) error {
	return blocks.Serve(ctx, c, func(ctx context.Context, q since) (out run, err error) {
		if q.Number == 0 {
			out.Badge, err = l.badge(ctx)
			return out, err
		}
		of, err := stm.Query(ctx, l.running)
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
