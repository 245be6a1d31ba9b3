package main

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/examples/stake"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
)

// The full node has an empty store, so under the command node it would need a pin.
func TestUpRunsAChainThatIsOlderThanItsTrustPeriod(t *testing.T) {
	long.SkipUnlessWide(t)
	app := stake.AppV1()
	app.TrustPeriod = 14 * 24 * time.Hour
	l := app.Spec()
	dir := t.TempDir()
	run(t, l, "init --nodes 2 --full-nodes 1 --slot 200ms --out", dir)
	h, err := home.Open(dir)
	require.NoError(t, err)
	monthAgo := h.Genesis.Start.AddDate(0, -1, 0)
	_, err = home.Reset(dir, []string{h.NodeDir(0), h.NodeDir(1), h.NodeDir(2)}, monthAgo, func(string) error { return nil })
	require.NoError(t, err)
	out := run(t, l, "up --base-port 0 --dashboard-port 0 --until-block 2 --data-dir", dir)
	require.Contains(t, out, "all nodes hold the same chain")

	// With such a period, the last block is too old at the next start.
	app.TrustPeriod = time.Nanosecond
	out = run(t, app.Spec(), "up --base-port 0 --dashboard-port 0 --until-block 8 --data-dir", dir)
	require.Contains(t, out, "all nodes hold the same chain up to block 8")
}

// A program's own Open may have effects outside the store, so up must not call it to learn the trust period.
func TestUpOpensTheLedgerOnceForEachNode(t *testing.T) {
	l := program()
	open := l.Open
	var calls atomic.Int32
	l.Open = func(ctx context.Context, n spec.Node) (node.Config[kvledger.State, kvledger.Tx], error) {
		calls.Add(1)
		return open(ctx, n)
	}
	run(t, l, "up --nodes 2 --full-nodes 1 --slot 200ms --base-port 0 --dashboard-port 0 --until-block 1")
	require.EqualValues(t, 3, calls.Load())
}
