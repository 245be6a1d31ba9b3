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

// plain is the same chain with the defaults of package testnet.
func plain() ledger { return stake.App().Spec() }

// Each program founds a network with its own defaults, which the other then keeps.
func TestDefaultsApplyOnlyToNewNetworks(t *testing.T) {
	const flags = "--nodes 2 --slot 200ms --base-port 0 --dashboard-port 0 --data-dir"
	for _, c := range []struct {
		founder, other ledger
		consensus      string
	}{
		{program(), plain(), "tendermint"},
		{plain(), program(), "leaderschedule"},
	} {
		t.Run(c.founder.Name, func(t *testing.T) {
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
		{plain(), "", "synod-testnet:local", "", 3},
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

func TestPraosGetsLongEpochs(t *testing.T) {
	ledgerOf := func(flags string) []byte {
		dir := t.TempDir()
		run(t, program(), "init --seed 1 "+flags, "--out", dir)
		g, err := home.ReadGenesis(dir)
		require.NoError(t, err)
		return g.Ledger
	}
	long, short := ledgerOf("--epoch-slots 43200"), ledgerOf("")
	require.NotEqual(t, long, short)
	require.Equal(t, long, ledgerOf("--consensus praos"))
	require.Equal(t, long, ledgerOf("--consensus grandpa-praos"))
	require.Equal(t, short, ledgerOf("--consensus praos --epoch-slots 100"))
}

func TestHelpNamesTheDefaults(t *testing.T) {
	help := run(t, program(), "up --help") + run(t, program(), "init --help")
	for _, text := range []string{"synod up", "else tendermint", `(default "tendermint")`, `(default "synod:local")`} {
		require.Contains(t, help, text)
	}
	for _, text := range []string{"leaderschedule", "synod-testnet:local", "chosen when"} {
		require.NotContains(t, help, text)
	}
}

func TestDockerfileBuildsTheDefaultImage(t *testing.T) {
	file, err := os.ReadFile("../../Dockerfile")
	require.NoError(t, err)
	require.Contains(t, string(file), "-t "+program().Defaults.Image+" --build-arg MAIN=./cmd/synod .")
	require.Contains(t, string(file), "ARG MAIN=./examples/testnet\n")
}

// The image begins empty, and init --genesis-data and up --kill-restart need a temporary directory as any user.
func TestImageHasATemporaryDirectory(t *testing.T) {
	file, err := os.ReadFile("../../Dockerfile")
	require.NoError(t, err)
	require.Regexp(t, `(?s)\nRUN mkdir -p -m 1777 /empty/tmp\n.*\nFROM scratch\nCOPY --from=build /empty /\n`, string(file))
}

// Scripts name the containers of released programs.
func TestOnlyNewProjectsRenameTheirContainers(t *testing.T) {
	require.False(t, program().Defaults.UniqueComposeName)
	source, err := os.ReadFile("starter/main.go")
	require.NoError(t, err)
	require.Contains(t, string(source), ".Defaults.UniqueComposeName = true")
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

func TestStoredGasperLeaksForDays(t *testing.T) {
	const slow = "gasper-4-4294967296"
	for _, c := range []struct {
		founder      ledger
		flag, stored string
	}{
		{program(), "gasper", slow},
		{program(), "gasper-4-65536", "gasper"},
		{plain(), "gasper", "gasper"},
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

func TestRunningGasperKeepsItsLeak(t *testing.T) {
	long.SkipUnlessWide(t)
	const flags = "--consensus gasper --nodes 1 --slot 100ms --base-port 0 --dashboard-port 0 --data-dir"
	for stored, founder := range map[string]ledger{"gasper": plain(), "gasper-4-4294967296": program()} {
		dir := t.TempDir()
		run(t, founder, flags, dir, "--until-block=1")
		var warnings bytes.Buffer
		require.NoError(t, testnet.Run(t.Context(), program(), append(strings.Fields(flags), dir, "--until-block=4"), io.Discard, &warnings))
		require.Equal(t, stored == "gasper", strings.Contains(warnings.String(), "keeps the parameters of gasper"))
		recorded, err := home.ReadConsensus(filepath.Join(dir, home.NodeName(0)))
		require.NoError(t, err)
		require.Equal(t, stored, recorded)
	}
}
