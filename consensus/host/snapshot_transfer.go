package host

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// SnapshotAnswerBytesMax bounds an answer of [Replica.ServeSnapshot].
const SnapshotAnswerBytesMax = snapshot.AnswerBytesMax

// snapshotTimeout is the least time that a request may take, so that a chunk fits on a slow link.
const snapshotTimeout = 10 * time.Second

// AskSnapshot carries a request to [Replica.ServeSnapshot] of a member and returns the answer. It
// may fail, or wait until ctx ends.
type AskSnapshot = func(ctx context.Context, source consensus.ID, request []byte) ([]byte, error)

func (r *replica) ServeSnapshot(ctx context.Context, from consensus.ID, request []byte) ([]byte, error) {
	answer, err := r.driver.serveSnapshot(ctx, from, request)
	if errors.Is(err, snapshot.ErrMalformed) {
		err = fmt.Errorf("%w: %w", ErrMessage, err)
	}
	return answer, err
}

func (r *replica) FetchSnapshots(ctx context.Context, ask AskSnapshot) error {
	for ctx.Err() == nil {
		if r.driver.fetchSnapshot(ctx, ask) != nil {
			break
		}
	}
	return stm.Do(ctx, func(*stm.Tx) error { return stm.ErrRetry }) // Run reports why the replica has stopped
}

// storeFailure returns an error if a transfer has failed because this replica's store has. Run must
// end then: it may have nothing to write, and so would never notice. The transfer's error alone does
// not tell, since it may come from the source.
func storeFailure(s store.Store, transfer error) error {
	if !errors.Is(transfer, store.ErrFailed) {
		return nil
	}
	if _, err := s.Get([]byte("probe")); errors.Is(err, store.ErrFailed) {
		return fmt.Errorf("consensus: transferring a snapshot: %w", err)
	}
	return nil
}

// askWithin calls ask, and gives up after a timeout or when abandon returns an error.
func askWithin(ctx context.Context, timeout time.Duration, abandon func(*stm.Tx) error, ask func(context.Context) ([]byte, error)) (answer []byte, _ error) {
	deadline, done := env.Now(ctx).Add(timeout), stm.NewVar(false)
	err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) (err error) {
		s.Go("watch request", func(ctx context.Context) error {
			return stm.Do(ctx, func(tx *stm.Tx) error {
				if err := abandon(tx); err != nil || done.Get(tx) {
					return err
				}
				tx.Check(env.Reached(tx, deadline))
				return fmt.Errorf("no answer within %v", timeout)
			})
		})
		if answer, err = ask(ctx); err != nil {
			return err
		}
		done.Store(ctx, true)
		return nil
	})
	return answer, err
}
