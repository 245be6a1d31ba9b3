package facts

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
)

// sized returns distinct facts of these sizes, each of at least two bytes.
func sized(sizes ...int) (facts []Fact) {
	for i, n := range sizes {
		raw := make([]byte, n)
		raw[0], raw[1] = byte(i), byte(i>>8)
		facts = append(facts, Of(raw))
	}
	return facts
}

// Each case has more facts than its windows take. The client says Done after the last.
func TestHowFactsAreSplitIntoMessagesAndWindows(t *testing.T) {
	const half = 32 << 10
	for name, c := range map[string]struct {
		sizes                 []int
		facts, bytes, windows int
		want                  string // facts in each message
	}{
		"256 facts a message":      {slices.Repeat([]int{2}, 300), 299, BytesMax, 1, "256 43 spent "},
		"64 KiB a message":         {[]int{half, half, half, half + 1, 2}, 4, BytesMax, 1, "2 1 1 spent "},
		"a larger fact goes alone": {[]int{2, 3 * half, 2, 2}, 3, BytesMax, 1, "1 1 1 spent "},
		"a window's last byte":     {[]int{4, 6, 10, 2}, 9, 10, 2, "2 spent 1 spent "},
		"no overtaking":            {[]int{6, 5, 2, 9}, 9, 10, 2, "1 spent 2 spent "},
		"the largest fact":         {[]int{FactBytesMax + 1, FactBytesMax, 2, 2, 2}, 3, BytesMax, 1, "1 2 spent "},
	} {
		got := ""
		require.NoError(t, sim.Run(1, func(ctx context.Context) error {
			theirs := newNode(ctx, Limits{})
			require.NoError(t, theirs.say(ctx, Normal, sized(c.sizes...)...))
			a, b := p2ptest.Pipe(ctx)
			return registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
				scope.Go("server", func(ctx context.Context) error { return Serve(ctx, p2p.Conn{Stream: b}, theirs.pool) })
				s := p2p.NewSession(ctx, Protocol(), table.Initiator, p2p.Conn{Stream: a})
				require.NoError(t, s.Send(&MsgBegin{}))
				for range c.windows {
					require.NoError(t, s.Send(&MsgGrant{Facts: uint16(c.facts), Bytes: uint32(c.bytes)}))
					for s.State() != "Idle" {
						m, err := s.Recv()
						require.NoError(t, err, name)
						if m, ok := m.(*MsgFacts); ok {
							got += fmt.Sprint(len(m.Facts), " ")
						}
					}
					got += "spent "
				}
				return errors.Join(s.Send(&MsgDone{}), s.Close(time.Second))
			})
		}).Err, name)
		require.Equal(t, c.want, got, name)
	}
}

func TestServeWaitsFiveSecondsForThePeersEnd(t *testing.T) {
	report := sim.Run(1, func(ctx context.Context) error {
		mine, theirs := p2ptest.Pipe(ctx)
		_, err := theirs.Write(append(p2ptest.FrameOf(&MsgBegin{}), p2ptest.FrameOf(&MsgDone{})...))
		return errors.Join(err, Serve(ctx, p2p.Conn{Stream: mine}, nil))
	})
	require.ErrorIs(t, report.Err, os.ErrDeadlineExceeded)
	require.Equal(t, 5*time.Second, report.Elapsed)
}
