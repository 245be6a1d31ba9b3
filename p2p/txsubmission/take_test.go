package txsubmission

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
)

// verifying is a BatchSink that records the first number and the length of each batch.
type verifying struct {
	*pool
	batches [][2]int
}

func (v *verifying) VerifyBatch(raws [][]byte) {
	v.batches = append(v.batches, [2]int{numberOf(raws[0]), len(raws)})
}

func (v *verifying) Offer(context.Context, []byte) error { return nil }

func TestEachTransactionIsVerifiedInOneBatch(t *testing.T) {
	all, sink := loose(1, 300, 8), &verifying{pool: newPool()}
	p := &pull{client: client(config(sink.pool)), sink: sink}
	require.NoError(t, p.take(t.Context(), announce(all...).IDs, all[2:]))
	require.Equal(t, [][2]int{{3, 256}, {259, 42}}, sink.batches)
}

func TestTransactionMayComeOnlyOnce(t *testing.T) {
	all := loose(1, 2, 8)
	_, err := match(announce(all...).IDs, [][]byte{all[0], all[0]})
	require.ErrorContains(t, err, "comes twice")
}

func TestOfferThatFailsDuringAStopBlamesNobody(t *testing.T) {
	simulate(t, func(ctx context.Context) {
		cfg := config(newPool())
		cfg.offer(func(ctx context.Context, _ []byte) error { return errors.Join(errMalformed, env.Sleep(ctx, time.Hour)) })
		r, err := pulling(ctx, client(cfg), sleeping(time.Second), serving(newPool(loose(1, 1, 8)...)))
		var v *p2p.Violation
		require.NoError(t, errors.Join(err, r.honest()))
		require.NotErrorAs(t, r.ended[0], &v)
	})
}

// The pool fills between the request and the reply, and is left with room for all but one byte.
func TestHeldTransactionWaitsForRoomForItsSize(t *testing.T) {
	simulate(t, func(ctx context.Context) {
		us := newPool()
		us.bytesMax = 199
		cfg := config(us)
		cfg.offer(func(ctx context.Context, raw []byte) error {
			return errors.Join(us.add(ctx, transaction(2, 0, 100)), us.Offer(ctx, raw))
		})
		_, err := pulling(ctx, client(cfg), sleeping(time.Minute), serving(newPool(transaction(1, 0, 100))))
		require.NoError(t, errors.Join(err, us.tally(ctx, 1, 0)))
	})
}
