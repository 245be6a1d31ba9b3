package peersharing

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
)

func TestFormOfAnAddress(t *testing.T) {
	for addr, ok := range map[string]bool{"!~": true, strings.Repeat("a", 200): true, "a\x7f": false, " a": false, "a\n": false} {
		require.Equal(t, ok, CheckAddr(addr) == nil, "%q", addr)
	}
}

func TestOnlyALongAddressLosesCertificateHashes(t *testing.T) {
	const fits = "/certhash/1/certhash/2/certhash/3/p2p/a"
	full := strings.Repeat("x", AddrBytesMax-len(fits))
	require.Equal(t, []string{full + fits, full + "x/certhash/1/p2p/a"},
		sendable([]string{full + fits, full + "x" + fits, full + full + "/certhash/1/p2p/a"}, 3))
}

func TestOnlyTheFirstRequestAsksForManyAddresses(t *testing.T) {
	var known []string
	for i := range 2 * AddrsMax {
		known = append(known, fmt.Sprintf("%0*d", AddrBytesMax, i))
	}
	var asked []int
	var got []string
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		ours, theirs := p2ptest.Pipe(ctx)
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) (err error) {
			s.Go("answer", func(ctx context.Context) error {
				return Answer(ctx, p2p.Conn{Stream: theirs}, func(_ context.Context, ask *MsgAsk) []string {
					asked = append(asked, int(ask.Most))
					return known
				})
			})
			got, err = Exchange(ctx, p2p.Conn{Stream: ours}, known[:3], 256)
			return err
		})
	}).Err)
	require.Equal(t, []int{AddrsMax, 1, 1}, asked)
	require.Equal(t, known[:AddrsMax], got)
}

func TestBothSidesReportAPeerThatLeavesEarly(t *testing.T) {
	for _, side := range []func(context.Context, p2p.Conn) error{
		func(ctx context.Context, c p2p.Conn) error { return Answer(ctx, c, nil) },
		func(ctx context.Context, c p2p.Conn) error {
			_, err := Ask(ctx, c, "", 1)
			return err
		},
	} {
		require.ErrorAs(t, sim.Run(1, func(ctx context.Context) error {
			ours, theirs := p2ptest.Pipe(ctx)
			theirs.Reset(p2p.CodeShutdown)
			return side(ctx, p2p.Conn{Stream: ours})
		}).Err, new(*p2p.ResetError))
	}
}

func TestBytesAfterDoneAreAnErrorOnBothSides(t *testing.T) {
	done, peers := p2ptest.FrameOf(new(MsgDone)), p2ptest.FrameOf(new(MsgPeers))
	require.Error(t, sim.Run(1, func(ctx context.Context) error {
		ours, theirs := p2ptest.Pipe(ctx)
		_, _ = theirs.Write(append(done, done...))
		return Answer(ctx, p2p.Conn{Stream: ours}, nil)
	}).Err)
	require.Error(t, sim.Run(1, func(ctx context.Context) error {
		_, err := talk(ctx, 1, func(_ context.Context, c p2p.Conn) error {
			request := make([]byte, 100)
			for range 2 { // the second answer is to Done
				_, _ = c.Stream.Read(request)
				_, _ = c.Stream.Write(peers)
			}
			return nil
		})
		return err
	}).Err)
}
