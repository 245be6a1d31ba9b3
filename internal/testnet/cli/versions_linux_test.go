package cli

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/internal/testport"
	"github.com/synodkit/synod/node/kvledger"
)

// The chain runs version 0, so only the program knows of version 1.
func TestNodeNamesItsNewestVersion(t *testing.T) {
	t.Parallel()
	type op struct{ Book *booking }
	first := kvledger.App[op]{Name: "hotel", Execute: func(*kvledger.Context, op) error { return nil }}
	a, dir, port := appOf(t, first.Next().SpecFrom(0)), t.TempDir(), testport.Reserve(t, 3)
	private, public := testport.Address(port), testport.Address(port+2)
	run := func(ctx context.Context, args ...string) error { return Run(ctx, a, args, io.Discard, io.Discard) }
	require.NoError(t, run(t.Context(), "init", "--out", dir, "--nodes", "1", "--slot", "50ms", "--http-port", fmt.Sprint(port), "--p2p-port", fmt.Sprint(port+1)))
	var node sync.WaitGroup
	t.Cleanup(node.Wait)
	node.Go(func() { _ = run(t.Context(), "node", "--home", dir+"/node0", "--public-http", public) })
	require.Eventually(t, func() bool { return run(t.Context(), "ready", "--node", public) == nil }, time.Minute, 20*time.Millisecond)

	for _, args := range [][]string{{"version"}, {"status", "--node", private}, {"status", "--node", public}} {
		_, screen := onTerminal(t, a, args...)
		require.Regexp(t, "\nLedger +installed up to version 1\n", screen)
	}
	_, screen := onTerminal(t, a, "settings", "--node", private)
	require.Contains(t, screen, "\nnewest_app_version 1\n")
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+private+"/metrics", nil)
	require.NoError(t, err)
	request.Close = true
	answer, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	defer answer.Body.Close()
	metrics, err := io.ReadAll(answer.Body)
	require.NoError(t, err)
	require.Contains(t, string(metrics), "\nsynod_newest_app_version 1\n")

	_, screen = onTerminal(t, cointest.App(), "version")
	require.NotContains(t, screen, "Ledger", "the coin has no versions")
}
