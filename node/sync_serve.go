package node

import (
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node/internal/staging"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/p2p/statesync"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// The snapshot protocol complements statesync, which offers a snapshot and can only send all of it.
// It belongs to no handshake version: a peer that lacks it fails the first question.
type (
	snapshotQuestion struct {
		_      struct{} `cbor:",toarray"`
		Kind   uint8
		Height uint64
		Number uint64
	}
	snapshotAnswer struct {
		_     struct{} `cbor:",toarray"`
		Found bool
		Busy  bool // it serves too many others
		Block chain.Hash
		Bytes uint64   // of the state after Block
		Items [][]byte // one part, or encoded headers
	}
)

// The kinds of snapshotQuestion.
const (
	askPart    = iota // part Number of the state after block Height; the numbers of a session must rise
	askHeaders        // up to Number headers from Height on
	askOffer          // whether statesync would offer a snapshot with Number headers
)

const (
	headersPerAnswer = 256
	partRateMin      = 64 << 10 // bytes a second

	// resumeWithin is how long a snapshot is kept for a peer whose session has broken.
	resumeWithin = time.Minute
)

func snapshotProtocol() request.Kind[snapshotQuestion, snapshotAnswer] {
	return request.Kind[snapshotQuestion, snapshotAnswer]{
		Name: "snapshot-parts", Version: 1, QuestionBytes: 32, Within: time.Minute,
		AnswerBytes: max(staging.PartBytes, headersPerAnswer*(chain.HeaderBytesMax+8)) + 128,
	}
}

// transferLimit returns how long so many bytes of a state may take.
func transferLimit(size uint64) time.Duration {
	return time.Minute + time.Duration(size/partRateMin)*time.Second
}

// snapshotServer answers the snapshot protocol.
type snapshotServer struct {
	view *chainView
	held *stm.Var[io.Closer] // the snapshot of a broken session, or nil
}

// openState is the snapshot that one session reads.
type openState struct {
	chain.Snapshot
	offset uint64
}

// serve ends a session that asks nothing for a minute, because an open snapshot holds up pruning.
func (s *snapshotServer) serve(ctx context.Context, c p2p.Conn) (err error) {
	var open openState
	defer func() {
		if state, ok := open.State.(io.Closer); ok && (err == nil || !s.hold(ctx, state)) {
			err = errors.Join(err, state.Close())
		}
	}()
	due := stm.NewVar(env.Now(ctx).Add(time.Minute))
	return registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
		err := scope.Daemon(ctx, "idle", func(ctx context.Context, ready func()) error {
			ready()
			return stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(env.Reached(tx, due.Get(tx))); return statesync.ErrSlow })
		})
		if err != nil {
			return err
		}
		return snapshotProtocol().Serve(ctx, c, func(ctx context.Context, q snapshotQuestion) (snapshotAnswer, error) {
			a, err := s.answer(ctx, &open, q)
			if err == nil && q.Kind == askPart && a.Found {
				err = setVar(ctx, due, env.Now(ctx).Add(time.Minute))
			}
			return a, err
		})
	})
}

func (s *snapshotServer) answer(ctx context.Context, open *openState, q snapshotQuestion) (a snapshotAnswer, err error) {
	switch q.Kind {
	case askPart:
		a, err = s.part(ctx, open, q)
	case askHeaders:
		for i := uint64(0); err == nil && i < min(q.Number, headersPerAnswer); i++ {
			var h *chain.Header
			if h, err = s.view.chain.At(ctx, chain.BlockNo(q.Height+i)); err == nil {
				a.Items = append(a.Items, h.Bytes())
			}
		}
	case askOffer:
		var offer chain.Snapshot
		offer, err = s.view.chain.OpenSnapshot(ctx, int(min(q.Number, statesync.DepthMax)))
		if state, ok := offer.State.(io.Closer); ok && err == nil {
			err = state.Close()
		}
		a.Found = err == nil
	}
	if a.Busy = errors.Is(err, chainsel.ErrLimit); a.Busy || errors.Is(err, chainsel.ErrNotFound) {
		err = nil
	}
	return a, err
}

func (s *snapshotServer) part(ctx context.Context, open *openState, q snapshotQuestion) (a snapshotAnswer, err error) {
	if open.State == nil {
		if open.Snapshot, err = s.view.chain.OpenSnapshotAt(ctx, chain.BlockNo(q.Height)); err != nil {
			return a, err
		}
	}
	t, offset := staging.Target{Bytes: open.Bytes}, q.Number*staging.PartBytes
	if uint64(open.After.Header.BlockNo()) != q.Height || q.Number >= t.Parts() || offset < open.offset {
		return a, nil
	}
	part := make([]byte, t.PartLen(q.Number))
	if _, err = io.CopyN(io.Discard, open.State, int64(offset-open.offset)); err == nil {
		_, err = io.ReadFull(open.State, part)
	}
	open.offset = offset + uint64(len(part))
	return snapshotAnswer{Found: true, Block: open.After.Header.Hash(), Bytes: open.Bytes, Items: [][]byte{part}}, err
}

// hold hands a snapshot to release, and returns false if that has one already.
func (s *snapshotServer) hold(ctx context.Context, state io.Closer) bool {
	taken, _ := stm.Query(ctx, func(tx *stm.Tx) bool { // fails only when the node ends
		free := s.held.Get(tx) == nil && ctx.Err() == nil
		if free {
			s.held.Set(tx, state)
		}
		return free
	})
	return taken
}

// release closes each held snapshot after resumeWithin, until ctx ends.
func (s *snapshotServer) release(ctx context.Context) (err error) {
	for err == nil {
		err = s.releaseNext(ctx)
	}
	return err
}

func (s *snapshotServer) releaseNext(ctx context.Context) (err error) {
	state, err := stm.Query(ctx, func(tx *stm.Tx) io.Closer { tx.Check(s.held.Get(tx) != nil); return s.held.Get(tx) })
	if err != nil {
		if state = s.held.Load(env.WithoutCancel(ctx)); state == nil {
			return err
		}
	}
	defer func() { err = cmp.Or(err, state.Close()) }()
	return cmp.Or(env.Sleep(ctx, resumeWithin), setVar(ctx, s.held, nil))
}

func setVar[T any](ctx context.Context, v *stm.Var[T], value T) error {
	return stm.Do(ctx, func(tx *stm.Tx) error { v.Set(tx, value); return nil })
}
