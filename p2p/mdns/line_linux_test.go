package mdns

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/synodkit/synod/internal/netns"
	"github.com/synodkit/synod/registry"
)

// Linux does not flag loopback for multicast, which works there all the same.
func TestLoopbackNeedsOnlyToBeUp(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	control, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	require.NoError(t, err)
	defer unix.Close(control)
	for flags, want := range map[uint16]error{unix.IFF_UP: nil, unix.IFF_MULTICAST: errLine} {
		request, err := unix.NewIfreq("lo")
		require.NoError(t, err)
		request.SetUint16(flags)
		require.NoError(t, unix.IoctlIfreq(control, unix.SIOCSIFFLAGS, request))
		require.ErrorIs(t, registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
			_, err := open(s, true)
			return err
		}), want)
	}
}
