package hosted

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/blockapp"
	"github.com/synodkit/synod/internal/blockrun"
	"github.com/synodkit/synod/internal/signing"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/internal/gap"
	"github.com/synodkit/synod/node/light"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

type (
	// feedQuestion asks for committed blocks. With Count 0 it waits until block From exists.
	feedQuestion struct {
		_           struct{} `cbor:",toarray"`
		From, Count uint64
	}
	feedAnswer struct {
		_            struct{} `cbor:",toarray"`
		Base, Tip    uint64   // what the responder stores
		Certificates [][]byte
	}
)

const (
	feedBlocks = 256       // in one answer
	feedBytes  = 512 << 10 // an answer ends with the block that exceeds this
	feedWait   = 10 * time.Second
)

func feedProtocol() request.Kind[feedQuestion, feedAnswer] {
	return request.Kind[feedQuestion, feedAnswer]{
		Name: gap.FeedName, Version: 1, QuestionBytes: 24, AnswerBytes: feedBytes + 2*blockapp.BlockBytesMax, Within: 3 * feedWait,
	}
}

// feed carries the committed blocks of a log protocol to full nodes, and to members whose place in
// the log has been compacted.
type feed struct {
	*adapter
	gap      *gap.Gap
	domain   sign.Domain
	verifier light.Verifier
	members  light.Trust
	swept    chain.BlockNo // no proof is stored below it; belongs to the session that appends
}

func newFeed(a *adapter, v light.Verifier) *feed {
	return &feed{adapter: a, gap: gap.New(a.height), domain: signing.Attestations(a.Genesis.Hash()), verifier: v, members: light.GenesisTrust(a.Genesis)}
}

// proof signs a block on a member. A full node returns the proof that it received.
func (f *feed) proof(ctx context.Context, h *chain.Header) ([]byte, error) {
	if !f.Key.IsZero() {
		public, hash := f.Key.Public(), h.Hash()
		signature, err := f.domain.SignContext(ctx, f.Key, hash[:])
		if err != nil {
			return nil, fmt.Errorf("%w: %w", light.ErrNotFound, err) // another member can give one
		}
		return append(public[:], signature...), nil
	}
	return f.storedProof(ctx, h)
}

func (f *feed) serve(ctx context.Context, c p2p.Conn) error {
	return feedProtocol().Serve(ctx, c, func(ctx context.Context, q feedQuestion) (feedAnswer, error) { return f.answer(ctx, c.Stream, q) })
}

func (f *feed) answer(ctx context.Context, stream p2p.Stream, q feedQuestion) (feedAnswer, error) {
	if q.Count == 0 {
		stream.Watch() // so that the wait is not accounted to the peer as load
	}
	until := env.Now(ctx).Add(feedWait)
	a, err := stm.Query(ctx, func(tx *stm.Tx) feedAnswer {
		tip := uint64(f.height(tx))
		tx.Check(q.Count > 0 || tip >= q.From || stream.Gone(tx) != nil || env.Reached(tx, until))
		return feedAnswer{Base: uint64(f.tree(tx).Base(tx).BlockNo), Tip: tip}
	})
	for i, size := uint64(0), 0; err == nil && i < min(q.Count, feedBlocks) && size < feedBytes; i++ {
		var c light.Certificate
		if c.Block, err = f.started.Load(ctx).Block(ctx, chain.BlockNo(q.From+i)); err == nil {
			c.Proof, err = f.proof(ctx, c.Block.Header)
		}
		if err == nil {
			raw := c.Bytes()
			a.Certificates, size = append(a.Certificates, raw), size+len(raw)
		}
		if f.Key.Signer() != nil && env.Now(ctx).After(until) { // a slow signer shortens the answer
			break
		}
	}
	if errors.Is(err, chainsel.ErrNotFound) || errors.Is(err, light.ErrNotFound) {
		err = nil
	}
	return a, err
}

// pull fetches missing blocks that a peer has, unless another session is doing so.
func (f *feed) pull(ctx context.Context, c p2p.Conn) error {
	asker, source := feedProtocol().Start(ctx, c), f.gap.NewSource()
	defer func() { _ = asker.Close() }() // its error has been returned
	for {
		next, err := stm.Query(ctx, func(tx *stm.Tx) uint64 { tx.Check(f.gap.Open(tx)); return uint64(f.height(tx)) + 1 })
		if err != nil {
			return err
		}
		asked := env.Now(ctx)
		has, err := asker.Ask(feedQuestion{From: next})
		switch {
		case err != nil:
		case has.Base > next:
			err = env.Sleep(ctx, feedWait)
		case has.Tip < next:
			err = env.Sleep(ctx, blockapp.TimeoutMin-env.Now(ctx).Sub(asked))
		default:
			source.Essential = c.IsTrusted(ctx)
			err = f.fetch(ctx, c.Peer, source, asker, has.Tip)
		}
		if err != nil {
			return err
		}
	}
}

// fetch appends one answer. A peer that withholds what it has announced then has to wait.
func (f *feed) fetch(ctx context.Context, peer p2p.PeerID, source *gap.Source, asker request.Asker[feedQuestion, feedAnswer], tip uint64) error {
	var pause time.Duration
	err := source.Fill(ctx, func(from, upto chain.BlockNo) (gap.Answer, error) {
		if uint64(from) > tip {
			return gap.Answer{}, nil
		}
		count, asked := min(uint64(upto-from)+1, feedBlocks), env.Now(ctx)
		got, err := asker.Ask(feedQuestion{From: uint64(from), Count: count})
		if len(got.Certificates) == 0 {
			pause = blockapp.TimeoutMin + 10*env.Now(ctx).Sub(asked)
		}
		return gap.NewAnswer(got.Certificates, feedBlocks, feedBytes), err
	}, func(from chain.BlockNo, raws [][]byte) (int, error) { return f.append(ctx, peer, from, raws) })
	if err != nil || pause == 0 {
		return err
	}
	return env.Sleep(ctx, pause)
}

// append appends the first of some certified blocks in one run, and returns how many.
func (f *feed) append(ctx context.Context, peer p2p.PeerID, from chain.BlockNo, raws [][]byte) (int, error) {
	t := f.started.Load(ctx)
	var blocks []chain.Block
	for i, raw := range raws[:min(len(raws), t.K(), blockrun.BlocksMax)] {
		c, err := f.verify(from+chain.BlockNo(i), raw)
		if err != nil && i == 0 {
			t.Blame(ctx, peer, err)
			return 0, err
		}
		if err != nil { // that certificate comes first in the next call
			break
		}
		if f.Key.IsZero() {
			if err := f.keep(ctx, c); err != nil {
				return 0, err
			}
		}
		blocks = append(blocks, c.Block)
	}
	if len(blocks) > 1 {
		if count, err := t.AppendRun(ctx, blocks); count > 0 || err != nil {
			return count, err
		}
	}
	if err := f.appendOne(ctx, peer, blocks[0]); err != nil {
		return 0, err
	}
	return 1, nil
}

// verify decodes the certificate of a height, and checks its proof.
func (f *feed) verify(height chain.BlockNo, raw []byte) (light.Certificate, error) {
	c, err := light.DecodeCertificate(raw)
	if err == nil && c.Height() != height {
		err = fmt.Errorf("%w: block %d instead of %d", light.ErrForged, c.Height(), height)
	}
	if err == nil {
		_, err = f.verifier.Verify(f.members, c)
	}
	return c, err
}

// appendOne appends a block, or reports why that is not possible.
func (f *feed) appendOne(ctx context.Context, peer p2p.PeerID, b chain.Block) (err error) {
	t := f.started.Load(ctx)
	switch err = t.Append(ctx, b); {
	case errors.Is(err, node.ErrNotNext): // either chain may be the wrong one
		t.Blame(ctx, peer, p2p.Unproven(err))
	case errors.Is(err, chainsel.ErrInvalid):
		return errors.Join(err, f.gap.Fail(ctx, ledgerDiffers(err)))
	}
	return err
}

// keep queues a proof ahead of its block, and deletes those of pruned blocks.
func (f *feed) keep(ctx context.Context, c light.Certificate) (err error) {
	b := new(store.Batch)
	b.Put(proofKey(c.Height()), c.Proof)
	if f.swept, err = f.sweepProofs(ctx, b, f.swept); err != nil {
		return err
	}
	_, err = f.Store.Apply(ctx, b, store.Queued)
	return err
}
