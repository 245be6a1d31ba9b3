package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/testport"
	"github.com/synodkit/synod/node/testnet"
)

// documentedRehearsal returns the commands of the manual's script.
func documentedRehearsal(t *testing.T) []string {
	page, err := os.ReadFile("../../docs/restores.md")
	require.NoError(t, err)
	script := regexp.MustCompile("(?s)## Rehearse a restore\n.*?```console\n(.*?)\n```").FindSubmatch(page)
	require.NotNil(t, script)
	var commands []string
	for line := range strings.Lines(string(script[1])) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			command, _, _ = strings.Cut(command, " | ") // the rest only shortens the output
			commands = append(commands, command)
		}
	}
	return commands
}

func runScript(t *testing.T, lines []string) {
	for _, line := range lines {
		if words := strings.Fields(line); words[0] == "cp" {
			content, err := os.ReadFile(words[1])
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(words[2], content, 0o600))
			continue
		}
		run(t, program(), strings.TrimPrefix(line, "./mychain "))
	}
}

// serveNode runs a node of the directory net, which must not end by itself.
func serveNode(t *testing.T, i int) (stop func()) { return serveFolder(t, fmt.Sprint("net/node", i)) }

func serveFolder(t *testing.T, dir string, flags ...string) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		err := testnet.Run(ctx, program(), append([]string{"node", "--home", dir}, flags...), io.Discard, io.Discard)
		assert.Error(t, ctx.Err(), "the node in %s has stopped: %v", dir, err)
	})
	t.Cleanup(running.Wait)
	return func() {
		cancel()
		running.Wait()
	}
}

func awaitFinal(t *testing.T, port int, height uint64) (status api.Status) {
	t.Helper()
	require.Eventually(t, func() bool {
		var out strings.Builder
		err := testnet.Run(t.Context(), program(), []string{"status", "--json", "--node", fmt.Sprint(port)}, &out, io.Discard)
		return err == nil && json.Unmarshal([]byte(out.String()), &status) == nil && status.Final >= height
	}, 2*time.Minute, 100*time.Millisecond)
	return status
}

// A halted node and a new one would follow a drill that had the validators' keys.
func TestRehearsalBesideAHaltedChainAndANewNode(t *testing.T) {
	long.SkipUnlessWide(t)
	script := documentedRehearsal(t)
	t.Chdir(t.TempDir())
	port := testport.Reserve(t, 10)
	run(t, program(), fmt.Sprintf("init --out net --nodes 4 --full-nodes 1 --slot 200ms --http-port %d --p2p-port %d", port, port+5))
	stopSurvivor := serveNode(t, 0)
	lost := []func(){serveNode(t, 1), serveNode(t, 2), serveNode(t, 3)}
	awaitFinal(t, port, 3)
	for _, stop := range lost {
		stop()
	}
	run(t, program(), "backup --home net/node0 --out saved")
	for _, key := range []string{home.LeaderFile, home.HostFile, home.ConfigFile} {
		require.NoError(t, os.Remove("saved/"+key), "the rehearsal must need no key and no address")
	}
	stopNew := serveNode(t, 4)
	halted := awaitFinal(t, port, 3)
	awaitFinal(t, port+4, 0)

	runScript(t, script)
	drill, err := home.ReadGenesis("drill")
	require.NoError(t, err)
	live, err := home.ReadGenesis("net")
	require.NoError(t, err)
	for _, key := range live.Keys {
		require.NotContains(t, drill.Keys, key)
	}
	for _, i := range []int{0, 4} {
		status := awaitFinal(t, port+i, 0)
		require.LessOrEqual(t, status.Final, halted.Final+1, "one decision may have been under way")
		require.Zero(t, status.Origin)
		require.Zero(t, status.Violations)
	}

	stopSurvivor()
	stopNew()
	for i := range 5 {
		run(t, program(), fmt.Sprint("store restore --from saved/checkpoint --replace --unsafe-allow-old --era 1 --home net/node", i))
		serveNode(t, i)
	}
	for i := range 5 {
		require.EqualValues(t, 1, awaitFinal(t, port+i, halted.Final+5).Origin.Era)
	}
}
