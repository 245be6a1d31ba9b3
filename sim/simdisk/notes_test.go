package simdisk_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// The record names a write as lost if, and only if, the disk lacks it after the crash.
func TestRecordNamesTheLostWrites(t *testing.T) {
	for _, scheduled := range []bool{false, true} {
		losses := 0
		for seed := range uint64(20) {
			missing := false
			r := sim.Run(seed, func(ctx context.Context) (err error) {
				missing, err = losesUnsyncedWrite(ctx, scheduled)
				return err
			}, sim.Record())
			require.NoError(t, r.Err)
			trace := strings.Join(r.Trace, "\n")
			require.Contains(t, trace, `stores "k" = "v" without a sync`)
			require.Equal(t, missing, strings.Contains(trace, `loses writes that were confirmed without a sync: "k" = "v"`), trace)
			if missing {
				losses++
			}
		}
		require.True(t, 0 < losses && losses < 20, losses)
	}
}

func losesUnsyncedWrite(ctx context.Context, scheduled bool) (bool, error) {
	d := simdisk.New(simdisk.Config{WriteTime: time.Millisecond})
	st, err := d.Open(ctx)
	if err != nil {
		return false, err
	}
	var b store.Batch
	b.Put([]byte("k"), []byte("v"))
	ticket, err := st.Apply(ctx, &b, store.Written)
	if err == nil {
		err = ticket.Wait(ctx)
	}
	if err != nil {
		return false, err
	}
	if scheduled {
		steps := stm.Peek(ctx, func(tx *stm.Tx) int { return d.Steps(tx) })
		err = d.PowerLossAt(ctx, steps+1)
		_, _ = st.Apply(ctx, new(store.Batch), store.Durable) // the power fails in its first step
	} else {
		err = d.PowerLoss(ctx)
	}
	if err == nil {
		st, err = d.Open(ctx)
	}
	if err != nil {
		return false, err
	}
	_, absent := st.Get([]byte("k"))
	return absent != nil, st.Close()
}
