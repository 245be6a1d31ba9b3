package healing

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/p2p/statesync"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// These are the messages of package node, as a peer sees them.
type (
	certificateQuestion struct {
		_          struct{} `cbor:",toarray"`
		Transition bool
		Height     uint64
	}
	certificateAnswer struct {
		_           struct{} `cbor:",toarray"`
		Certificate []byte
		Base        uint64
	}
	partQuestion struct {
		_              struct{} `cbor:",toarray"`
		Kind           uint8
		Height, Number uint64
	}
	partAnswer struct {
		_           struct{} `cbor:",toarray"`
		Found, Busy bool
		Block       chain.Hash
		Bytes       uint64
		Items       [][]byte
	}
)

var (
	certificates = request.Kind[certificateQuestion, certificateAnswer]{Name: "certificate", Version: 1, QuestionBytes: 16, AnswerBytes: 4 << 20, Within: time.Minute}
	parts        = request.Kind[partQuestion, partAnswer]{Name: "snapshot-parts", Version: 1, QuestionBytes: 32, AnswerBytes: 4 << 20, Within: time.Minute}
)

const partBytes = 512 << 10

type responder = func(context.Context, p2p.Conn) error

// diverted is a network on which the test answers one protocol in the node's place.
type diverted struct {
	node.Network
	protocol string
	take     func(context.Context, p2p.Conn)
}

func (d diverted) Accept(ctx context.Context) (p2p.Incoming, error) {
	for {
		in, err := d.Network.Accept(ctx)
		if err != nil || !strings.Contains(in.Protocol, "/"+d.protocol+"/") {
			return in, err
		}
		d.take(ctx, p2p.Conn{Peer: in.Peer, Stream: in.Stream})
	}
}

// liars is a cluster whose nodes can answer single protocols falsely.
type liars struct {
	*cluster
	jobs stm.Var[[]func(context.Context) error]
}

// withLiars runs the false responders on a machine of their own, which is the next one.
func withLiars(c *cluster) *liars {
	l := &liars{cluster: c}
	c.Must(c.Add().Start(c.Ctx, func(ctx context.Context) error {
		_ = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error { // it ends with the test
			for done := 0; ; done++ {
				job, err := stm.Query(ctx, func(tx *stm.Tx) func(context.Context) error {
					tx.Check(len(l.jobs.Get(tx)) > done)
					return l.jobs.Get(tx)[done]
				})
				if err != nil {
					return err
				}
				s.Go("lie", job)
			}
		})
		return nil
	}))
	return l
}

// addPublic returns a new machine that nobody dials.
func (c *cluster) addPublic(dial ...int) int {
	c.Add().Dial = dial
	return len(c.At) - 1
}

func (l *liars) answer(cfg *config, protocol string, respond responder) {
	cfg.Network = diverted{cfg.Network, protocol, func(ctx context.Context, conn p2p.Conn) {
		job := func(ctx context.Context) error {
			_ = respond(ctx, conn) // the victim may end the session
			return nil
		}
		stm.Commit(ctx, func(tx *stm.Tx) { l.jobs.Set(tx, append(slices.Clip(l.jobs.Get(tx)), job)) })
	}}
}

func (l *liars) running(ctx context.Context, i int) *coinNode {
	return stm.Peek(ctx, func(tx *stm.Tx) *coinNode { return l.Running(tx, i) })
}

// claimPruned makes node i say that its oldest block is far ahead, and share no chain.
func (l *liars) claimPruned(i int, cfg *config) {
	cfg.RetryMax = 200 * time.Millisecond
	l.answer(cfg, "chainsync", func(ctx context.Context, conn p2p.Conn) error {
		defer conn.Stream.Reset(p2p.CodeShutdown)
		return env.Sleep(ctx, 3*time.Second)
	})
	l.answer(cfg, "certificate", func(ctx context.Context, conn p2p.Conn) error {
		return certificates.Serve(ctx, conn, func(ctx context.Context, q certificateQuestion) (certificateAnswer, error) {
			get := l.running(ctx, i).Certificate
			if q.Transition {
				get = l.running(ctx, i).Transition
			}
			a := certificateAnswer{Base: 1 << 40}
			if found, err := get(ctx, chain.BlockNo(q.Height)); err == nil {
				a.Certificate = found.Bytes()
			}
			return a, nil
		})
	})
}

// showTipOf makes a node answer each question for headers with the newest of node i.
func (l *liars) showTipOf(i int, cfg *config) {
	l.answer(cfg, "snapshot-parts", func(ctx context.Context, conn p2p.Conn) error {
		return parts.Serve(ctx, conn, func(ctx context.Context, _ partQuestion) (partAnswer, error) {
			n := l.running(ctx, i)
			tip := stm.Peek(ctx, n.Tip)
			h, err := n.Chain().At(ctx, tip.BlockNo)
			if err != nil {
				return partAnswer{}, err
			}
			return partAnswer{Items: [][]byte{h.Bytes()}}, nil
		})
	})
}

// hugeState offers a true block with 1 GiB of zeros.
type hugeState struct{ after chain.Block }

func (h hugeState) OpenSnapshot(context.Context, int) (chain.Snapshot, error) {
	return chain.Snapshot{After: h.after, Bytes: 1 << 30, State: h}, nil
}

func (hugeState) Read(p []byte) (int, error) { return len(p), nil }

// offerHugeState makes node i send a hugeState just fast enough not to be too slow.
func (l *liars) offerHugeState(i int, cfg *config) {
	var offered chain.Hash
	l.answer(cfg, "statesync", func(ctx context.Context, conn p2p.Conn) error {
		newest, err := l.running(ctx, i).Certificate(ctx, 0)
		if err != nil {
			return err
		}
		offered = newest.Block.Header.Hash()
		return statesync.Serve(ctx, conn, hugeState{newest.Block})
	})
	l.answer(cfg, "snapshot-parts", func(ctx context.Context, conn p2p.Conn) error {
		return parts.Serve(ctx, conn, func(ctx context.Context, q partQuestion) (partAnswer, error) {
			if q.Kind != 0 {
				return partAnswer{}, nil
			}
			return partAnswer{Found: true, Block: offered, Bytes: 1 << 30, Items: [][]byte{make([]byte, partBytes)}}, env.Sleep(ctx, 7*time.Second)
		})
	})
}

// askParts opens a session with node 0.
func (c *cluster) askParts(from node.Network) request.Asker[partQuestion, partAnswer] {
	stream, err := from.Open(c.Ctx, nodetest.ID(0), parts.Protocol().ID())
	c.Must(err)
	return parts.Start(c.Ctx, p2p.Conn{Peer: nodetest.ID(0), Stream: stream})
}
