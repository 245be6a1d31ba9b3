package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/examples/stake"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/testport"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet"
)

func failure(t *testing.T, line string, paths ...string) error {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	return testnet.Run(ctx, program(), append(strings.Fields(line), paths...), io.Discard, io.Discard)
}

// only returns a program whose newest version is app.
func only(app kvledger.App[stake.OpV1]) ledger {
	l := app.Spec()
	l.Network = program().Network
	return l
}

// The genesis and the offline signatures must be those of a program that has only the chosen version.
func TestFlagChoosesTheVersion(t *testing.T) {
	second, newest := only(stake.AppV1()), only(stake.AppV2())
	for flag, chosen := range map[string]ledger{"": newest, "--app-version 0": stake.App().Spec(), "--app-version 1": second} {
		const found = "init --seed 1 --nodes 1 --epoch-slots 100 "
		dir, reference := t.TempDir(), t.TempDir()
		run(t, program(), found+flag, "--out", dir)
		run(t, chosen, found, "--out", reference)
		got, err := home.ReadGenesis(dir)
		require.NoError(t, err)
		want, err := home.ReadGenesis(reference)
		require.NoError(t, err)
		require.Equal(t, want.Ledger, got.Ledger, flag)

		for _, action := range []string{"--to bob --amount 5", "withdraw --validator node0"} {
			line := "tx sign " + action + " --from alice --nonce 3 --home"
			require.Equal(t, run(t, chosen, line, dir), run(t, program(), line, dir), flag)
		}
		if flag == "--app-version 0" {
			const retire = "tx sign retire --validator node0 --from alice --nonce 3 --home"
			require.Equal(t, run(t, newest, retire, dir), run(t, program(), retire, dir), "version 0 lacks it")
		}
		const later = "tx sign --to bob --amount 5 --from alice --nonce 3 --app-version 1 --home"
		require.Equal(t, run(t, second, later, dir), run(t, program(), later, dir))
	}
	out := filepath.Join(t.TempDir(), "net")
	require.ErrorContains(t, failure(t, "init --app-version 3 --out", out), "app-version is 3, want 0 to 2")
	require.NoDirExists(t, out)
}

func TestGeneratedTransactionsHaveTheChainsVersion(t *testing.T) {
	for _, flag := range []string{"", "--app-version 0"} {
		run(t, program(), "compare --consensus tendermint --nodes 4 --network lan --faults none --seeds 1 --samples 2 --blocks 1 --block-txs 4 --budget 0 "+flag, "--out", t.TempDir())
	}
}

func TestRelaunchKeepsTheExportedVersion(t *testing.T) {
	t.Chdir(t.TempDir())
	run(t, program(), "up --nodes 1 --slot 50ms --base-port 0 --dashboard-port 0 --until-block 2 --data-dir old --app-version 1")
	run(t, program(), "store export --home old/node0 --out state")
	require.ErrorContains(t, failure(t, "init --out new --state state --app-version 0"), "needs 1 or 2; choose it with --app-version")
	for flag, want := range map[string]uint32{"": 1, "--app-version 2": 2} {
		dir := t.TempDir()
		run(t, program(), "init --state state "+flag, "--out", dir)
		g, err := home.ReadGenesis(dir)
		require.NoError(t, err)
		require.Equal(t, want, program().Wallet.GenesisVersion(g), flag)
	}
}

func TestNodeWarnsOfAVersionThatItLacks(t *testing.T) {
	for flag, missing := range map[string]bool{"--app-version 0": false, "": true} {
		t.Chdir(t.TempDir())
		port := testport.Reserve(t, 2)
		run(t, program(), fmt.Sprintf("init --out net --nodes 1 --slot 100ms --http-port %d --p2p-port %d %s", port, port+1, flag))
		stop := serveNode(t, 0)
		awaitFinal(t, port, 2)
		at := fmt.Sprint("--node=", port)
		run(t, program(), "tx upgrade --home net --from alice --validator node0 --height 98765 --wait", at)
		status := awaitFinal(t, port, awaitFinal(t, port, 0).Final+2)
		require.Equal(t, missing, status.Health.Kind == health.UpgradeNeeded, status.Health)
		if missing {
			require.Contains(t, run(t, program(), "status", at), "block 98765 needs version 3")
		} else {
			require.Equal(t, health.OutdatedLedger, status.Health.Kind)
			err := failure(t, "tx retire --home net --from alice --validator node0 "+at)
			require.ErrorContains(t, err, `version 0 of this ledger has no action "retire"`)
		}
		run(t, program(), "ready", at)
		stop()
	}
}

// failingProxy answers 502 to all requests about transactions. It passes them on first if deliver is set.
func failingProxy(t *testing.T, port int, deliver bool) string {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: fmt.Sprint("127.0.0.1:", port)})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, "/tx") {
			proxy.ServeHTTP(w, r)
			return
		}
		if deliver {
			proxy.ServeHTTP(httptest.NewRecorder(), r)
		}
		w.WriteHeader(http.StatusBadGateway)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestRepeatAfterAnUpgradeDoesNotPayTwice(t *testing.T) {
	long.SkipUnlessWide(t)
	t.Chdir(t.TempDir())
	port := testport.Reserve(t, 2)
	run(t, program(), fmt.Sprintf("init --out net --nodes 1 --app-version 0 --slot 100ms --http-port %d --p2p-port %d", port, port+1))
	stop := serveNode(t, 0)
	defer stop()
	awaitFinal(t, port, 2)
	at := fmt.Sprint("--node=", port)
	const arrived = "tx send --home net --from bob --to node0 --amount 5 --wait "
	const lost = "tx send --home net --from carol --to node0 --amount 5 --wait "
	require.ErrorContains(t, failure(t, arrived+"--node="+failingProxy(t, port, true)), "repeat the same command")
	require.ErrorContains(t, failure(t, lost+"--node="+failingProxy(t, port, false)), "repeat the same command")

	height := awaitFinal(t, port, 0).Final + 50
	run(t, program(), fmt.Sprint("tx upgrade --home net --from alice --validator node0 --wait --height ", height), at)
	awaitFinal(t, port, height)
	for _, nonce := range []string{"nonce 0", "nonce 1"} { // the repeat, and then a new payment
		require.Contains(t, run(t, program(), arrived, at), nonce)
		require.Contains(t, run(t, program(), lost, at), nonce)
	}
}
