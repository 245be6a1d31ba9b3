package abci

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// doubleHeaderKeys has the accusations, by height and offender.
const doubleHeaderKeys = "abci/double-header/"

func accusationKey(d blocks.DoubleHeader) []byte {
	return append(blockstore.KeyOf(doubleHeaderKeys, d.Height), d.Key[:]...)
}

// accusations has the verified DoubleHeader of each offender that waits for a block. It is immutable.
type accusations map[sign.PublicKey]blocks.DoubleHeader

// accuse verifies evidence, and keeps it for the next block and for the peers.
func (ev *evidence) accuse(ctx context.Context, d blocks.DoubleHeader) error {
	s := ev.view.Load(ctx)
	if err := ev.verifyDoubleHeader(s, d); err != nil {
		return err
	}
	underway := d.Height == s.Height+1 && s.Validators.Power(d.Key) > 0
	if _, err := ev.dateDoubleHeader(s, d); err != nil && !underway {
		return err
	}
	replaced, err := stm.Atomically(ctx, func(tx *stm.Tx) (*blocks.DoubleHeader, error) {
		all := ev.accused.Get(tx)
		old, known := all[d.Key]
		switch {
		case known && (underway || d.Height <= old.Height): // an offender must not postpone its conviction
			return nil, nil
		case !known && len(all) >= consensus.MembersMax:
			return nil, fmt.Errorf("evidence against %d validators is waiting, which is the limit", len(all))
		}
		next := accusations{}
		maps.Copy(next, all)
		next[d.Key] = d
		ev.accused.Set(tx, next)
		return &old, nil
	})
	if replaced == nil {
		return err
	}
	w := ev.blocks.Writer()
	w.Batch.Delete(accusationKey(*replaced))
	w.Batch.Put(accusationKey(d), blocks.Encode(d))
	return w.Flush(env.WithoutCancel(ctx), store.Written)
}

// loadAccusations reads the evidence that was waiting when the node stopped.
func (ev *evidence) loadAccusations(ctx context.Context) error {
	all := accusations{}
	for e, err := range ev.blocks.Scan([]byte(doubleHeaderKeys), blockstore.KeyOf(doubleHeaderKeys, ^uint64(0))) {
		var d blocks.DoubleHeader
		if err == nil {
			err = chain.Unmarshal(e.Value, &d)
		}
		if err != nil {
			return fmt.Errorf("abci: reading evidence: %w", err)
		}
		all[d.Key] = d
	}
	ev.accused.Store(ctx, all)
	return ev.dropAccusations(ctx)
}

// dropAccusations forgets the evidence that has been decided or has expired.
func (ev *evidence) dropAccusations(ctx context.Context) error {
	s := ev.view.Load(ctx)
	accused := ev.accused.Load(ctx)
	for _, key := range keysInOrder(accused) {
		d := accused[key]
		_, err := ev.dateDoubleHeader(s, d)
		if !errors.Is(errors.Join(err, ev.verifyDoubleHeader(s, d)), blocks.ErrStaleEvidence) {
			continue
		}
		stm.Commit(ctx, func(tx *stm.Tx) {
			all := maps.Clone(ev.accused.Get(tx))
			if all[key].Height == d.Height {
				delete(all, key)
			}
			ev.accused.Set(tx, all)
		})
		w := ev.blocks.Writer()
		w.Batch.Delete(accusationKey(d))
		if err := w.Flush(env.WithoutCancel(ctx), store.Queued); err != nil {
			return err
		}
	}
	return nil
}

// findDoubleHeaders compares votes, which need not be verified, with all that the node holds.
func (ev *evidence) findDoubleHeaders(ctx context.Context, all blocks.VoteSet, votes []blocks.Vote) {
	tried := map[sign.PublicKey]bool{}
	for _, v := range votes {
		held := all[v.Key]
		if held.Block.Height != v.Block.Height || held.Block.Hash == v.Block.Hash || tried[v.Key] {
			continue
		}
		first, second := held.SignedPrecommit(), v.SignedPrecommit()
		if first == nil || second == nil {
			continue
		}
		tried[v.Key] = true
		if errors.Is(ev.accuse(ctx, blocks.NewDoubleHeader(v.Key, first, second)), blocks.ErrFalseEvidence) {
			return
		}
	}
}

// evidenceProtocol sends evidence. The answer is false if the peer has not reached its height.
func evidenceProtocol() request.Kind[blocks.DoubleHeader, bool] {
	return request.Kind[blocks.DoubleHeader, bool]{Name: "abci-evidence", Version: 1, QuestionBytes: 4 * blocks.PrecommitBytesMax, AnswerBytes: 16, Within: time.Minute}
}

func (ev *evidence) receiveEvidence(ctx context.Context, from p2p.PeerID, d blocks.DoubleHeader) (bool, error) {
	err := ev.accuse(ctx, d)
	if errors.Is(err, blocks.ErrFalseEvidence) {
		return false, ev.conduct.invalid(ctx, from, evidenceProtocol().Name, p2p.Unproven(err)) // it may have another genesis
	}
	return !errors.Is(err, blockstore.ErrNoDateYet), nil
}

// sendEvidence has a session only while there is something to send.
func (ev *evidence) sendEvidence(ctx context.Context, peer p2p.PeerID) error {
	sent := accusations{}
	for {
		all, err := stm.Atomically(ctx, func(tx *stm.Tx) (accusations, error) {
			if !slices.Contains(ev.config.Network.Connected(tx), peer) {
				return nil, p2p.ErrGone
			}
			all := ev.accused.Get(tx)
			tx.Check(!maps.EqualFunc(all, sent, func(a, b blocks.DoubleHeader) bool { return a.Height == b.Height }))
			return all, nil
		})
		if err != nil {
			return err
		}
		for _, key := range keysInOrder(all) {
			d := all[key]
			if sent[key].Height == d.Height {
				continue
			}
			if err := ev.offerEvidence(ctx, peer, d); err != nil {
				return err
			}
		}
		sent = all
	}
}

// offerEvidence repeats a piece until the peer has dealt with it, or this node has dropped it.
func (ev *evidence) offerEvidence(ctx context.Context, peer p2p.PeerID, d blocks.DoubleHeader) error {
	asker, err := startSession(ctx, ev.links, peer, evidenceProtocol())
	if err != nil {
		return err
	}
	defer func() { _ = asker.Close() }() // Ask reports failures
	for ev.accused.Load(ctx)[d.Key].Height == d.Height {
		if taken, err := asker.Ask(d); taken || err != nil {
			return err
		}
		if err := env.Sleep(ctx, retryPause); err != nil {
			return err
		}
	}
	return nil
}
