package recordingtest

import (
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testport"
)

// reclaimMax outlasts any other test that holds the ports.
const reclaimMax = 10 * time.Minute

// keepingPorts makes a reservation last as long as the Source. Its recordings then have different
// ports, and can be opened at the same time.
type keepingPorts struct {
	testing.TB
	source *Source
}

// Cleanup keeps release reachable, since the garbage collector would close its listener.
func (k keepingPorts) Cleanup(release func()) {
	k.source.mu.Lock()
	defer k.source.mu.Unlock()
	k.source.held = append(k.source.held, release)
}

// reclaim reserves n ports that testport.Reserve has once returned. It waits while another test holds them.
func reclaim(t *testing.T, first, n int) {
	ctx, cancel := env.WithTimeout(t.Context(), reclaimMax)
	defer cancel()
	for n > 0 && !tryReserve(t, first, n) {
		require.NoError(t, env.Sleep(ctx, 100*time.Millisecond), "the recording needs ports %d to %d, which are in use", first-1, first+n-1)
	}
}

func tryReserve(t *testing.T, first, n int) bool {
	holder, err := net.Listen("tcp", testport.Address(first-1)) // as testport holds a block
	if err != nil {
		return false
	}
	if !testport.Free(first, n) {
		_ = holder.Close()
		return false
	}
	t.Cleanup(func() { _ = holder.Close() })
	return true
}
