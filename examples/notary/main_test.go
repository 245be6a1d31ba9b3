package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/registry/registrytest"
)

// childMark makes a process of this test binary the program itself.
const childMark = "SYNOD_NOTARY_CHILD"

func TestMain(m *testing.M) {
	if os.Getenv(childMark) != "" {
		main()
	}
	registrytest.NoLeaks(m)
}

func run(t *testing.T, l spec.Ledger[state, record], args ...string) (string, error) {
	var out bytes.Buffer
	err := testnet.Run(t.Context(), l, args, &out, io.Discard)
	return out.String(), err
}

func TestSuggestedCommandMakesARecord(t *testing.T) {
	t.Setenv(childMark, "1")
	network := exec.CommandContext(t.Context(), os.Args[0], "--nodes", "1", "--slot", "100ms", "--base-port", "0")
	var log bytes.Buffer
	network.Stderr = &log
	out, err := network.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, network.Start())
	defer func() {
		err := errors.Join(network.Process.Signal(os.Interrupt), network.Wait())
		require.NoError(t, err, "%s", &log)
	}()
	var page, suggestion string
	for lines := bufio.NewScanner(out); !strings.Contains(suggestion, " tx ") && lines.Scan(); {
		if suggestion = lines.Text(); strings.HasPrefix(suggestion, "dashboard ") {
			page = strings.Fields(suggestion)[1]
		}
	}
	said, err := exec.Command("sh", "-c", "cd / && "+suggestion).CombinedOutput()
	require.NoError(t, err, "%s", said)
	text, err := run(t, notary(), "query", "motto", "--node", page)
	require.NoError(t, err)
	require.Equal(t, "it's on the chain\n", text)
	foreign, err := http.NewRequestWithContext(t.Context(), http.MethodGet, page+"/status", nil)
	require.NoError(t, err)
	foreign.Header.Set("Origin", "http://other.invalid")
	res, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(foreign)
	require.NoError(t, err)
	require.NoError(t, res.Body.Close())
	require.Equal(t, http.StatusForbidden, res.StatusCode)
	said, err = exec.Command("sh", "-c", suggestion).CombinedOutput()
	require.Error(t, err)
	require.Regexp(t, `^notary: the title "motto" is taken \(HTTP 400\); if a proxy may have given transaction \w+ to another node, .*\n$`, string(said))
}

// unreadable is a ledger with a fail point of its own.
type unreadable struct {
	rules
	fault func() error
}

func (u unreadable) Apply(s state, b chain.Block) (state, error) {
	if err := u.fault(); err != nil {
		return s, fmt.Errorf("%w: %w", ledger.ErrLocal, err)
	}
	return u.rules.Apply(s, b)
}

func TestScenarioArmsTheLedgersFailPoint(t *testing.T) {
	l := notary()
	l.FailPoints = []string{"notary.read"}
	l.Open = func(ctx context.Context, n spec.Node) (node.Config[state, record], error) {
		return node.Config[state, record]{Ledger: unreadable{rules{n.Genesis.Hash()}, func() error { return env.Fault(ctx, "notary.read") }}}, nil
	}
	file := filepath.Join(t.TempDir(), "scenario.json")
	require.NoError(t, os.WriteFile(file, []byte(`{"nodes": 2, "steps": [
		{"load": 5}, {"expect": {"transactions": 5}},
		{"fail": {"node": "node1", "point": "notary.read"}}, {"expect": {"down": true, "node": "node1"}}]}`), 0o600))
	out, err := run(t, l, "scenario", file, "--simulate")
	require.NoError(t, err)
	require.Contains(t, out, "all steps passed")
}

func TestIncompleteDescriptionsAreRefused(t *testing.T) {
	for want, spoil := range map[string]func(*spec.Ledger[state, record]){
		"Open is missing":        func(l *spec.Ledger[state, record]) { l.Open = nil },
		"no Account":             func(l *spec.Ledger[state, record]) { l.Account = nil },
		`field "from"`:           func(l *spec.Ledger[state, record]) { l.Wallet.Actions[0].Fields[0].Name = "from" },
		`action "sign"`:          func(l *spec.Ledger[state, record]) { l.Wallet.Actions[0].Name = "sign" },
		"the name of a flag":     func(l *spec.Ledger[state, record]) { l.Options = []spec.Field{{Name: "slot", Kind: spec.Text}} },
		"ledger's Wallet has no": func(l *spec.Ledger[state, record]) { l.Wallet.Load = nil },
	} {
		l := notary()
		spoil(&l)
		_, err := run(t, l, "up", "--load", "1", "--until-block", "1", "--base-port", "0")
		require.ErrorContains(t, err, want)
	}
}

func TestDirectoryOfAnotherLedgerIsRefused(t *testing.T) {
	other, dir := notary(), t.TempDir()
	other.Name = "other"
	_, err := run(t, other, "init", "--nodes", "1", "--out", dir)
	require.NoError(t, err)
	_, err = run(t, notary(), "reset", "--home", dir, "--yes")
	require.ErrorContains(t, err, `of network "synod-other" instead of "synod-notary"`)
}
