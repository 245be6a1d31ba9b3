package mdns

import (
	"context"
	"net"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/dns/dnsmessage"

	"github.com/synodkit/synod/internal/netns"
	"github.com/synodkit/synod/registry"
)

func TestSocketBelongsToItsInterfaceAndScope(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	require.Equal(t, "224.0.0.251:5353", group().String())
	var l socket
	require.NoError(t, registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
		_, err := open(s, false)
		require.ErrorIs(t, err, errLine, "there is only loopback")
		lines, err := open(s, true)
		require.NoError(t, err)
		l = lines[0].(socket)
		require.NoError(t, l.SetReadDeadline(time.Now().Add(10*time.Second))) // against a hang
		b := make([]byte, packetMax)
		loops, err := l.packets.MulticastLoopback()
		require.True(t, loops && err == nil, "other nodes may be on this machine")

		Config{Addrs: func() []string { return []string{"/dns4/a/tcp/1"} }}.answer(l, records{"_s._udp", "a"})
		n, _, err := l.hear(b)
		require.NoError(t, err)
		var m dnsmessage.Message
		require.NoError(t, m.Unpack(b[:n]))
		require.Len(t, m.Additionals, 3)
		require.Equal(t, &dnsmessage.AResource{A: [4]byte{127, 0, 0, 1}}, m.Additionals[1].Body)

		l.index++
		require.NoError(t, l.say([]byte("over another interface")))
		n, _, err = l.hear(b)
		require.NoError(t, err)
		require.Zero(t, n)

		require.NoError(t, l.say([]byte("too late")))
		l.hush()
		_, _, err = l.hear(b)
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		return nil
	}))
	require.ErrorIs(t, l.Close(), net.ErrClosed)
}
