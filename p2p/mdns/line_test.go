package mdns

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
	"github.com/synodkit/synod/registry"
)

// TestHear: a socket hears what is said to the group, and not what is sent to this machine alone, perhaps from far away.
func TestHear(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	over := errors.New("over")
	err := registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
		lines, err := open(s, true)
		require.NoError(t, err)
		l := lines[0].(socket)
		require.NoError(t, l.SetReadDeadline(time.Now().Add(10*time.Second))) // against a hang; nothing depends on it
		far, err := net.Dial("udp4", "127.0.0.1:5353")
		require.NoError(t, err)
		defer far.Close()
		_, err = far.Write([]byte("synod's test from far away"))
		require.NoError(t, err)
		require.NoError(t, l.say([]byte("synod's test")))
		for b := make([]byte, packetMax); ; {
			n, from, err := l.hear(b)
			require.NoError(t, err)
			require.NotEqual(t, "synod's test from far away", string(b[:n]))
			if string(b[:n]) == "synod's test" {
				require.True(t, from.Is4(), from)
				return over
			}
		}
	})
	require.ErrorIs(t, err, over)
}
