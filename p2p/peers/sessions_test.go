package peers_test

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/peers"
)

func TestEnteringDoesNotCopyAllSessions(t *testing.T) {
	stream, _ := p2ptest.Pipe(t.Context())
	bytesPerSession := func(n int) uint64 {
		var before, after runtime.MemStats
		sessions := peers.NewSessions()
		runtime.ReadMemStats(&before)
		for i := range n {
			key := peers.Key{Peer: p2p.PeerID(fmt.Sprint(i))}
			sessions.Enter(t.Context(), key, stream)()
			sessions.Enter(t.Context(), key, stream)
		}
		runtime.ReadMemStats(&after)
		return (after.TotalAlloc - before.TotalAlloc) / uint64(n)
	}
	require.Less(t, bytesPerSession(2000), 3*bytesPerSession(200))
}

func TestAStreamNeedNotBeComparable(t *testing.T) {
	type wrapped struct {
		p2p.Stream
		_ func()
	}
	leave := peers.NewSessions().Enter(t.Context(), peers.Key{}, wrapped{})
	require.NotPanics(t, leave)
}
