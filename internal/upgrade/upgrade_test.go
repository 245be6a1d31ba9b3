package upgrade

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/examples/testnet/api"
)

// A network stored by the release opens with its blocks and pending transfers, and continues.
func TestStoredNetwork(t *testing.T) {
	forEachProtocol(t, func(t *testing.T, protocol string) {
		for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
			t.Run(signal.String(), func(t *testing.T) { testStoredNetwork(t, protocol, signal) })
		}
	})
}

func testStoredNetwork(t *testing.T, protocol string, signal syscall.Signal) {
	w := newNetwork(t, protocol)
	l := newLoad(w)
	w.start(*released, w.nodes...)
	l.advance(12) // so that a short fork replaces none of the first 8
	l.settle()
	stored := w.chain(w.nodes[0])[:8]
	l.advance(4) // leaves transfers pending
	w.stop(signal, w.nodes...)

	// Each node first opens alone, so that it cannot fetch from a peer what it failed to read.
	for _, n := range w.nodes {
		w.start(*current, n)
		w.requirePrefix(n, stored)
		w.stop(syscall.SIGTERM, n)
	}
	w.start(*current, w.nodes...)
	l.advance(5)
	l.settle()
	w.requirePrefix(w.nodes[0], stored)
}

func (w *network) requirePrefix(n *node, want []api.Block) {
	w.t.Helper()
	got := w.chain(n)
	require.Equal(w.t, want, got[:min(len(got), len(want))], "blocks of %s", n.name)
}

// While one of four nodes is down, Raft and Tendermint need all three others, so progress at each
// step shows that old and new nodes vote together.
func TestRollingUpgrade(t *testing.T) {
	forEachProtocol(t, func(t *testing.T, protocol string) {
		w := newNetwork(t, protocol)
		l := newLoad(w)
		w.start(*released, w.nodes...)
		l.advance(5)
		for _, n := range w.nodes {
			w.stop(syscall.SIGTERM, n)
			l.advance(4)
			w.start(*current, n)
			l.advance(4)
			l.settle()
		}
		w.stop(syscall.SIGTERM, w.nodes...)
	})
}
