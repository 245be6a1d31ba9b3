package testport_test

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testport"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestUnusedPortsAreNotReservedTwice(t *testing.T) {
	seen := map[int]bool{}
	for _, n := range []int{1, 63, 1, 10, 10} {
		first := testport.Reserve(t, n)
		for port := first; port < first+n; port++ {
			require.False(t, seen[port], "port %d", port)
			seen[port] = true
		}
	}
}

func TestFreeSeesTCPAndUDP(t *testing.T) {
	first := testport.Reserve(t, 4)
	l, err := net.Listen("tcp", testport.Address(first+1))
	require.NoError(t, err)
	defer l.Close()
	u, err := net.ListenPacket("udp", testport.Address(first+3))
	require.NoError(t, err)
	defer u.Close()
	require.True(t, testport.Free(first, 1))
	require.False(t, testport.Free(first, 2))
	require.False(t, testport.Free(first+2, 2))
}
