package netns_test

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestOnlyLoopbackIsUp(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	interfaces, err := net.Interfaces()
	require.NoError(t, err)
	var up []string
	for _, i := range interfaces {
		if i.Flags&net.FlagUp != 0 {
			up = append(up, i.Name)
			require.NotZero(t, i.Flags&net.FlagMulticast)
		}
	}
	require.Equal(t, []string{"lo"}, up)
}
