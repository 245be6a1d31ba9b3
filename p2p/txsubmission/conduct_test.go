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

// The first answer takes too long, and all others come at once.
func TestLatePeerYieldsFor16Answers(t *testing.T) {
	simulate(t, func(ctx context.Context) {
		us, theirs, first := newPool(), newPool(), true
		lateOnce := func(ctx context.Context, c p2p.Conn) error {
			c.Stream = &laggard{c.Stream, func() error {
				if !first {
					return nil
				}
				first = false
				return env.Sleep(ctx, leaseDefault)
			}}
			return Serve(ctx, c, theirs)
		}
		var seconds []int
		_, err := pulling(ctx, client(config(us)), func(ctx context.Context) error {
			for i, raw := range loose(1, 18, 8) {
				began := env.Now(ctx)
				require.NoError(t, errors.Join(theirs.add(ctx, raw), us.knows(ctx, i+1)))
				seconds = append(seconds, int(env.Since(ctx, began)/time.Second))
			}
			return nil
		}, lateOnce)
		require.NoError(t, err)
		require.Equal(t, []int{2, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 0}, seconds)
	})
}

func TestSixteenTakenOnesMakeUpForAnyWaste(t *testing.T) {
	for taken, want := range map[int]time.Duration{15: 20 * ms, 16: 10 * ms} {
		var c conduct
		for range 100 {
			c.waste(time.Second)
		}
		for range taken {
			c.useful()
		}
		require.Equal(t, want, c.waste(time.Second))
	}
}

func TestShortPauseDoesNotEndALongOne(t *testing.T) {
	var c conduct
	c.rest(time.Unix(2, 0))
	c.rest(time.Unix(1, 0))
	require.Equal(t, time.Unix(2, 0), c.until)
}
