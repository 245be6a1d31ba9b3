//go:build unix

package up

import (
	"context"
	"io"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/cluster"
	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/stm"
)

// signalChild sends a signal to the process of node 0, and waits until the node is down.
func signalChild(ctx context.Context, n *network, signal syscall.Signal) error {
	nodes, err := stm.Query(ctx, n.cluster.Nodes)
	if err != nil {
		return err
	}
	if err := syscall.Kill(nodes[0].PID, signal); err != nil {
		return err
	}
	return stm.Await(ctx, func(tx *stm.Tx) bool { return n.Node(tx, 0).State == cluster.Stopped })
}

func oneChild() Options {
	return given(Options{Nodes: 1, Processes: true, Slot: 50 * time.Millisecond, Transport: "tcp"})
}

// interrupter ends a run once it has printed that a node is down.
type interrupter struct {
	text      strings.Builder
	interrupt func()
}

func (w *interrupter) Write(p []byte) (int, error) {
	if strings.Contains(string(p), " is down") {
		w.interrupt()
	}
	return w.text.Write(p)
}

func TestNodeThatIsStoppedFromOutsideIsShownAsDown(t *testing.T) {
	t.Parallel()
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	o := oneChild()
	o.plant.running = func(ctx context.Context, n *network) error {
		if err := signalChild(ctx, n, syscall.SIGTERM); err != nil {
			return err
		}
		if err := n.cluster.Restart(ctx, 0); err != nil {
			return err
		}
		return signalChild(ctx, n, syscall.SIGKILL)
	}
	out := &interrupter{interrupt: interrupt}
	require.NoError(t, Run(ctx, cointest.App(), o, out, io.Discard))
	require.Contains(t, out.text.String(), "node0 is down: it was stopped from outside (signal: killed)")
}

func TestRunWithAGoalFailsIfANodeIsStoppedFromOutside(t *testing.T) {
	t.Parallel()
	o := oneChild()
	o.Until = 3
	o.plant.running = func(ctx context.Context, n *network) error { return signalChild(ctx, n, syscall.SIGKILL) }
	require.ErrorContains(t, Run(t.Context(), cointest.App(), o, io.Discard, io.Discard), "ended by itself: signal: killed")
}
