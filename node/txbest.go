package node

import (
	"context"
	"errors"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node/internal/execution"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

// Transactions travel in their order of arrival, and a session waits while its lane is full. A node
// then also asks that peer for its best ones, or fees, heartbeats and evidence would wait behind a flood.

const (
	bestBytesMax = 64 << 10
	bestCountMax = 512
	bestInterval = time.Second // between questions to one peer
	bestRefusals = 16          // end the reading of an answer

	// slowRefusals are two windows. A session pauses for a second after each, so they hold it up too.
	slowRefusals = 128
)

type (
	bestQuestion struct {
		_ struct{} `cbor:",toarray"`
	}
	bestAnswer struct {
		_   struct{} `cbor:",toarray"`
		Txs [][]byte // in the order of a block
	}
)

func bestProtocol() request.Kind[bestQuestion, bestAnswer] {
	return request.Kind[bestQuestion, bestAnswer]{
		Name: "besttxs", Version: 1, QuestionBytes: 8, AnswerBytes: bestBytesMax + 8*bestCountMax, Within: 30 * time.Second,
	}
}

// bestServer answers with the head of the pool. All peers share one answer, since ranking is costly.
type bestServer struct {
	cfg  *settings
	view *chainView
	pool *mempool.Pool[any, any]

	turn    *gate.Semaphore // guards the fields below
	answer  bestAnswer
	staleAt time.Time
}

func (n *assembly) newBestServer() *bestServer {
	return &bestServer{cfg: n.cfg, view: n.view, pool: n.pool, turn: gate.NewSemaphore(1)}
}

func (s *bestServer) serve(ctx context.Context, c p2p.Conn) error {
	return bestProtocol().Serve(ctx, c, func(ctx context.Context, _ bestQuestion) (answer bestAnswer, err error) {
		err = s.turn.With(ctx, 1, func(ctx context.Context) error {
			err := s.refresh(ctx)
			answer = s.answer
			return err
		})
		return answer, err
	})
}

func (s *bestServer) refresh(ctx context.Context) error {
	if s.cfg.extensions.Describer == nil || s.cfg.replacing.Load(ctx) || env.Now(ctx).Before(s.staleAt) {
		return nil
	}
	b, err := stm.Query(ctx, func(tx *stm.Tx) *execution.Builder {
		return &execution.Builder{On: s.view.head(tx), Pool: s.pool.Snapshot(tx)}
	})
	if err != nil {
		return err
	}
	best := b.Best(bestBytesMax)
	s.answer = bestAnswer{}
	for _, e := range best[:min(len(best), bestCountMax)] {
		s.answer.Txs = append(s.answer.Txs, e.Raw)
	}
	s.staleAt = env.Now(ctx).Add(bestInterval / 2)
	return nil
}

// rankedSink is the sink of one session, for a ledger whose transactions have values.
type rankedSink struct {
	peerSink
	links *links

	refusals int // since the last question
	askAt    time.Time
}

func (s *rankedSink) Offer(ctx context.Context, raw []byte) error {
	err := s.peerSink.Offer(ctx, raw)
	if errors.Is(err, mempool.ErrRefused) {
		s.refusals++
	}
	heldUp := errors.Is(err, mempool.ErrFull) || s.refusals >= slowRefusals
	if heldUp && !env.Now(ctx).Before(s.askAt) {
		s.takeBest(ctx)
		s.refusals = 0
		s.askAt = env.Now(ctx).Add(bestInterval)
	}
	return err
}

// takeBest offers the peer's best transactions, until one finds no room.
func (s *rankedSink) takeBest(ctx context.Context) {
	answer, _ := askOnce(ctx, s.links, s.peer, bestProtocol(), bestQuestion{}) // without an answer there is nothing to take
	refusals := 0
	for _, raw := range answer.Txs[:min(len(answer.Txs), bestCountMax)] {
		err := s.peerSink.Offer(ctx, raw)
		if err != nil && !errors.Is(err, mempool.ErrKnown) {
			refusals++
		}
		if refusals == bestRefusals || errors.Is(err, mempool.ErrFull) {
			return
		}
	}
}
