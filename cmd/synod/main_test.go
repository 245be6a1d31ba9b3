package main

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/examples/stake"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

type ledger = spec.Ledger[kvledger.State, kvledger.Tx]

// run returns the output of a command that must succeed.
func run(t *testing.T, l ledger, line string, more ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	var out bytes.Buffer
	require.NoError(t, testnet.Run(ctx, l, append(strings.Fields(line), more...), &out, io.Discard))
	return out.String()
}

// plain is a program that only calls testnet.Main.
func plain() ledger { return stake.App().Spec() }

// withProtocols is a program that lists its protocols.
func withProtocols(protocols catalog.Catalog) ledger {
	l := plain()
	l.Protocols = protocols
	return l
}

// ownLottery is Praos under a name that is not built in.
func ownLottery() catalog.Entry {
	e, _ := builtin.Catalog().Lookup("praos")
	e.Name = "lottery"
	return e
}

// firstTwo begins with round-robin leaders.
func firstTwo() ledger { return withProtocols(builtin.Catalog()[:2]) }

// Each program founds a network with its own defaults, which the other then keeps.
func TestDefaultsApplyOnlyToNewNetworks(t *testing.T) {
	const flags = "--nodes 2 --slot 200ms --base-port 0 --dashboard-port 0 --data-dir"
	for _, c := range []struct {
		founder, other ledger
		consensus      string
	}{
		{plain(), withProtocols(append(catalog.Catalog{ownLottery()}, builtin.Catalog()...)), "tendermint"},
		{firstTwo(), program(), "leaderschedule"},
	} {
		t.Run(c.consensus, func(t *testing.T) {
			dir := t.TempDir()
			out := run(t, c.founder, flags, dir, "--until-block=2")
			require.Contains(t, out, "consensus "+c.consensus)
			require.Contains(t, out, "dashboard http://127.0.0.1:")
			require.Contains(t, run(t, c.other, flags, dir, "--until-block=5"), "consensus "+c.consensus)
		})
	}
}

func TestInit(t *testing.T) {
	for _, c := range []struct {
		program                 ledger
		flags, image, consensus string
		nodes                   int
	}{
		{program(), "", "synod:local", "tendermint", 4},
		{program(), "--image mine:1 --consensus raft --nodes 3 --epoch-slots 0", "mine:1", "raft", 3},
		{plain(), "", "stake:local", "tendermint", 4},
		{withProtocols(append(builtin.Catalog(), ownLottery())), "", "stake:local", "tendermint", 4},
		{firstTwo(), "", "stake:local", "leaderschedule", 4},
	} {
		for _, target := range []string{"compose", "kubernetes"} {
			dir := t.TempDir()
			run(t, c.program, "init "+c.flags, "--deploy", target, "--out", dir)
			h, err := home.Open(dir)
			require.NoError(t, err)
			require.Len(t, h.Nodes, c.nodes)
			consensus, err := home.ReadConsensus(h.NodeDir(0))
			require.NoError(t, err)
			require.Equal(t, c.consensus, consensus)
			file, err := os.ReadFile(filepath.Join(dir, target+".yaml"))
			require.NoError(t, err)
			require.Contains(t, string(file), `image: "`+c.image+`"`)
		}
	}
}

func TestLotteriesGetLongEpochs(t *testing.T) {
	l := withProtocols(append(builtin.Catalog(), ownLottery()))
	l.Defaults = spec.Defaults{ProtocolOptions: map[string]spec.Args{"raft": {"epoch-slots": "7"}}}
	ledgerOf := func(flags string) []byte {
		dir := t.TempDir()
		run(t, l, "init --seed 1 "+flags, "--out", dir)
		g, err := home.ReadGenesis(dir)
		require.NoError(t, err)
		return g.Ledger
	}
	long, short := ledgerOf("--epoch-slots 43200"), ledgerOf("--epoch-slots 100")
	require.NotEqual(t, long, short)
	for _, flags := range []string{"--consensus praos", "--consensus grandpa-praos", "--consensus lottery"} {
		require.Equal(t, long, ledgerOf(flags), flags)
	}
	for _, flags := range []string{"", "--consensus gasper-8-8", "--consensus praos --epoch-slots 100"} {
		require.Equal(t, short, ledgerOf(flags), flags)
	}
	require.Equal(t, ledgerOf("--epoch-slots 7"), ledgerOf("--consensus raft"))
}

func TestHelpNamesTheDefaults(t *testing.T) {
	help := run(t, program(), "up --help") + run(t, program(), "init --help")
	for _, text := range []string{"synod up", "else tendermint", `(default "tendermint")`, `(default "synod:local")`} {
		require.Contains(t, help, text)
	}
	require.NotContains(t, help, "leaderschedule")
}

func TestDockerfileBuildsTheDefaultImage(t *testing.T) {
	file, err := os.ReadFile("../../Dockerfile")
	require.NoError(t, err)
	require.Contains(t, string(file), "-t "+program().Name+":local --build-arg MAIN=./cmd/synod .")
	require.Contains(t, string(file), "ARG MAIN=./examples/testnet\n")
}

// The image begins empty, and init --genesis-data and up --kill-restart need a temporary directory as any user.
func TestImageHasATemporaryDirectory(t *testing.T) {
	file, err := os.ReadFile("../../Dockerfile")
	require.NoError(t, err)
	require.Regexp(t, `(?s)\nRUN mkdir -p -m 1777 /empty/tmp\n.*\nFROM scratch\nCOPY --from=build /empty /\n`, string(file))
}

func TestInvalidDefaults(t *testing.T) {
	for cause, change := range map[string]func(*ledger){
		`Defaults.Consensus: unknown consensus protocol "paxos"`: func(l *ledger) { l.Defaults.Consensus = "paxos" },
		"Defaults.InitNodes is -1":                               func(l *ledger) { l.Defaults.InitNodes = -1 },
		"the ledger's Network":                                   func(l *ledger) { l.Network = "../other" },
	} {
		l := program()
		change(&l)
		require.ErrorContains(t, testnet.Run(t.Context(), l, []string{"version"}, io.Discard, io.Discard), cause)
	}
}

func TestGasperIsStoredUnderItsOwnName(t *testing.T) {
	const slow = "gasper-4-4294967296"
	for _, c := range []struct {
		founder      ledger
		flag, stored string
	}{
		{program(), "gasper", "gasper"},
		{program(), "gasper-4-65536", "gasper"},
		{plain(), slow, slow},
	} {
		initialized, operator, assembled := t.TempDir(), t.TempDir(), t.TempDir()
		run(t, c.founder, "init --nodes 1 --slot 100ms --consensus", c.flag, "--out", initialized)
		_, err := home.PrepareValidator(operator, "/ip4/127.0.0.1/tcp/7600", 1)
		require.NoError(t, err)
		run(t, c.founder, "genesis assemble --consensus", c.flag, "--out", assembled, filepath.Join(operator, home.ValidatorFile))
		for _, dir := range []string{filepath.Join(initialized, home.NodeName(0)), assembled} {
			stored, err := home.ReadConsensus(dir)
			require.NoError(t, err)
			require.Equal(t, c.stored, stored)
		}
	}
}

// Up to v0.8.0, --consensus gasper founded a variant, which the same command must still run.
func TestRunningGasperKeepsItsVariant(t *testing.T) {
	long.SkipUnlessWide(t)
	const stored, flags = "gasper-4-4294967296", "--nodes 1 --slot 100ms --base-port 0 --dashboard-port 0 --data-dir"
	dir := t.TempDir()
	run(t, program(), flags, dir, "--consensus", stored, "--until-block=1")
	run(t, program(), flags, dir, "--consensus", "gasper", "--until-block=4")
	recorded, err := home.ReadConsensus(filepath.Join(dir, home.NodeName(0)))
	require.NoError(t, err)
	require.Equal(t, stored, recorded)
}
