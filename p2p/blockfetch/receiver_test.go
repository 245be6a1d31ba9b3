package blockfetch

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim"
)

// recordingReceiver notes its calls, and fails at Flush.
type recordingReceiver struct{ calls []string }

func (r *recordingReceiver) Deliver(context.Context, chain.Block) error {
	r.calls = append(r.calls, "deliver")
	return nil
}

func (r *recordingReceiver) Flush(context.Context) error {
	r.calls = append(r.calls, "flush")
	return io.ErrShortWrite
}

func TestReceiverIsFlushedAfterEveryRange(t *testing.T) {
	all := blocks(2, 0)
	run := func(serve server) (calls []string, ended error) {
		to := new(recordingReceiver)
		require.NoError(t, sim.Run(1, func(ctx context.Context) error {
			n := newNode()
			cfg := n.config()
			cfg.Deliver, cfg.NewReceiver = nil, func() Receiver { return to }
			results, err := fetching(ctx, client(cfg), func(ctx context.Context) error {
				return errors.Join(n.offer(ctx, "0", fragment(all)), env.Sleep(ctx, time.Second))
			}, serve)
			ended = results[0]
			return err
		}).Err)
		return to.calls, ended
	}
	calls, ended := run(serving(source(all)))
	require.Equal(t, []string{"deliver", "deliver", "flush"}, calls)
	require.ErrorIs(t, ended, io.ErrShortWrite)

	calls, ended = run(dictate(&MsgStartBatch{}, &MsgChunk{Part: all[0].Body}, &MsgBatchDone{}))
	require.Equal(t, []string{"deliver", "flush"}, calls)
	require.ErrorAs(t, ended, new(*p2p.Violation), "a failure of Flush hides no violation")
}
