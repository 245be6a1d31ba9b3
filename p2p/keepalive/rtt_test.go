package keepalive

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// The second answer takes no time, which is a measurement too. The period is the longest allowed.
func TestRTTIsTheNewestMeasurementAndCookiesDiffer(t *testing.T) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			defer s.Stop()
			mine, theirs := p2ptest.Pipe(ctx)
			rtt := NewRTT()
			last := func() []any {
				result, err := stm.Query(ctx, func(tx *stm.Tx) []any {
					took, ok := rtt.Last(tx)
					return []any{took, ok}
				})
				require.NoError(t, err)
				return result
			}
			require.Equal(t, []any{time.Duration(0), false}, last())
			s.Go("ping", func(ctx context.Context) error {
				return Ping(ctx, p2p.Conn{Stream: mine}, Config{Every: time.Minute, RTT: rtt})
			})
			peer := p2p.NewSession(ctx, Protocol(), table.Responder, p2p.Conn{Stream: theirs})
			cookies := map[uint16]bool{}
			for _, delay := range []time.Duration{time.Second, 0, 2 * time.Second} {
				m, err := peer.Recv()
				require.NoError(t, err)
				cookie := m.(*MsgPing).Cookie
				cookies[cookie] = true
				require.NoError(t, errors.Join(env.Sleep(ctx, delay), peer.Send(&MsgPong{Cookie: cookie}), peer.Flush(), env.Sleep(ctx, 1)))
				require.Equal(t, []any{delay, true}, last())
			}
			require.Len(t, cookies, 3)
			return nil
		})
	}).Err)
}

func TestEveryBitOfACookieCounts(t *testing.T) {
	p, values := Protocol(), make([]uint64, 1)
	require.NoError(t, p.Apply(values, &p.Messages[0], &MsgPing{}))
	for bit := range 16 {
		require.Error(t, p.Apply(values, &p.Messages[1], &MsgPong{Cookie: 1 << bit}), bit)
	}
}
