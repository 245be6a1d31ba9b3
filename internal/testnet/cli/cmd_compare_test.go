package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/internal/testnet/compare"
	"github.com/synodkit/synod/node"
)

// comparison is all that the command has written.
type comparison struct {
	compare.Report
	stdout, stderr, page string
	err                  error
}

func runCompare(ctx context.Context, t *testing.T, a *app.App, flags string) (c comparison) {
	var stdout, stderr bytes.Buffer
	dir := t.TempDir()
	flags = "--budget 0 --blocks 4 --block-txs 8 --samples 3 --seeds 1 " + flags
	c.err = Run(ctx, a, append([]string{"compare", "--out", dir}, strings.Fields(flags)...), &stdout, &stderr)
	page, _ := os.ReadFile(filepath.Join(dir, "compare.html"))
	if raw, err := os.ReadFile(filepath.Join(dir, "compare.json")); err == nil {
		require.NoError(t, json.Unmarshal(raw, &c.Report))
	}
	c.stdout, c.stderr, c.page = stdout.String(), stderr.String(), string(page)
	return c
}

func TestCompareFiguresFollowTheProtocols(t *testing.T) {
	long.SkipUnlessWide(t)
	c := runCompare(t.Context(), t, cointest.App(), "--consensus tendermint,raft,leaderschedule --nodes 4 --network wan --confirmations 2")
	require.NoError(t, c.err, c.stderr)
	bft, log, longest := c.Results[0], c.Results[1], c.Results[2]
	const blockTxs, delay, timeout, slot = 8, 40.0, 2000.0, 1000.0

	require.InEpsilon(t, 4*delay, *bft.Latency, 0.5)
	require.InEpsilon(t, blockTxs*1000 / *bft.Latency, *bft.Throughput, 0.4)
	require.InEpsilon(t, 1+2*4, *bft.Signed*blockTxs, 0.3, "a proposal and two votes per node")
	require.Greater(t, *bft.Verified, *bft.Signed)
	require.Greater(t, *bft.Messages, *bft.Verified)
	require.Greater(t, *bft.Bytes, *bft.Verified*64)
	require.Greater(t, *bft.Syncs*blockTxs, 4.0)
	require.Greater(t, *bft.Partition, *bft.Latency)
	require.Greater(t, *bft.Crash, timeout)

	require.Zero(t, *log.Signed)
	require.Greater(t, *log.Crash, timeout/2, "the leader is the one to crash")

	require.InEpsilon(t, 1.5*slot+3*delay, *longest.Latency, 0.2)
	require.InEpsilon(t, blockTxs, *longest.Throughput, 0.1, "the wait for finality does not count")
	require.Equal(t, 4.0+1, *longest.Signed*4*blockTxs, "four blocks and one to confirm")

	require.True(t, c.Simulated)
	require.Contains(t, c.stderr, "[3/3]")
	for _, text := range []string{c.stdout, c.page} {
		require.Contains(t, text, "4 nodes, WAN (simulated)")
		require.Contains(t, text, "leaderschedule*")
	}
	require.Equal(t, 12, strings.Count(c.page, "<title>raft, 4 nodes, wan: "), "a mark in each plot")

	again := runCompare(t.Context(), t, cointest.App(), "--consensus tendermint --nodes 04 --json")
	require.True(t, json.Valid([]byte(again.stdout)))
	require.Equal(t, bft, again.Results[1])
	require.Less(t, *again.Results[0].Latency, delay)
}

func TestCompareGivesADAGNoMoreRoom(t *testing.T) {
	long.SkipUnlessWide(t)
	c := runCompare(t.Context(), t, cointest.App(), "--consensus tendermint,mysticeti --nodes 4 --network wan --faults none --samples 1 --blocks 36")
	require.NoError(t, c.err, c.stderr)
	require.Equal(t, 8.0, *c.Results[0].Filled)
	require.InEpsilon(t, 8, *c.Results[1].Filled, 0.3)
}

func TestCompareChargesTheProcessor(t *testing.T) {
	run := func(cost string) compare.Result {
		const flags = "--consensus tendermint --nodes 2 --network lan --faults none --samples 1 --sign-cost 0 --verify-cost 0 --hash-cost 0 "
		c := runCompare(t.Context(), t, cointest.App(), flags+cost)
		require.NoError(t, c.err, c.stderr)
		return c.Results[0]
	}
	free, signing, verifying := run(""), run("--sign-cost 10ms"), run("--verify-cost 10ms")
	require.Zero(t, *free.CPU)
	require.InDelta(t, *free.Latency+4*10, *signing.Latency, 15, "three to five signatures follow each other")
	require.InEpsilon(t, 100*8/(8+2.5), *verifying.Throughput, 0.25, "eight transactions, two votes and every other proposal")
	require.Less(t, *run("--hash-cost 10ms").Throughput, *free.Throughput/2)
}

func TestCompareRanksOverSeedsWithinFaultModels(t *testing.T) {
	long.SkipUnlessWide(t)
	const flags = "--nodes 4 --network regions --faults none --blocks 2 "
	c := runCompare(t.Context(), t, cointest.App(), flags+"--consensus raft,algorand,tendermint --seeds 3")
	require.NoError(t, c.err, c.stderr)
	seeds := c.Results[0].BySeed["latency_median_ms"]
	require.Len(t, seeds, 3)
	require.Greater(t, *c.Results[0].Latency, slices.Min(seeds))
	require.Less(t, *c.Results[0].Latency, slices.Max(seeds))
	require.Greater(t, slices.Min(seeds), 2*35.0, "a round trip between the nearest regions")
	require.Equal(t, seeds[2], *runCompare(t.Context(), t, cointest.App(), flags+"--consensus raft --seed 3").Results[0].Latency)
	require.Regexp(t, `(?s)Byzantine faults.*\ntendermint +\d+ \(\d+-\d+\).*\nalgorand.*Lowest latency: tendermint\..*Crash faults.*\nraft`, c.stdout)
	require.Regexp(t, `(?s)Latency against throughput.*Lowest latency: tendermint\..*60µs to check.*Messages per transaction`, c.page)
}

func TestCompareShowsRunsThatDoNotFinish(t *testing.T) {
	own := func(name string, membersMax int, run func(context.Context) error) catalog.Entry {
		return catalog.Entry{Name: name, MembersMax: membersMax, Engine: func(catalog.EngineConfig) (*node.Engine, error) {
			return &node.Engine{Name: name, Run: func(ctx context.Context, _ *node.Tree) error { return run(ctx) }}, nil
		}}
	}
	a := cointest.App()
	a.Protocols = append(a.Protocols, own("small", 1, nil),
		own("failing", 0, func(context.Context) error { return errors.New("<script>") }),
		own("panicking", 0, func(context.Context) error { panic("a bug") }),
		own("silent", 0, func(ctx context.Context) error { return env.Sleep(ctx, time.Hour) }))
	c := runCompare(t.Context(), t, a, "--consensus small,failing,panicking,silent,raft --nodes 2 --network wan")
	require.ErrorContains(t, c.err, "3 failed")
	for i, want := range []string{"skipped .*limit is 1", "failed .*<script>", "failed .*a bug", "failed warm-up: .*waited", "ok"} {
		require.Regexp(t, "^"+want, string(c.Results[i].Status)+" "+c.Results[i].Reason)
		require.Equal(t, want == "ok", c.Results[i].Latency != nil)
		require.Nil(t, c.Results[i].Crash)
	}
	require.Contains(t, c.page, "&lt;script&gt;")
	require.NotContains(t, c.page, "<script>")

	c = runCompare(t.Context(), t, a, "--consensus tendermint --nodes 100 --network lan --budget 1ms")
	require.NoError(t, c.err)
	require.Contains(t, c.stdout, "over budget: --budget 1ms")

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	c = runCompare(ctx, t, a, "--consensus raft --nodes 4")
	require.ErrorContains(t, c.err, "2 were interrupted")
	require.Contains(t, c.page, "2 interrupted")
}

func TestCompareKeepsAReportUnlessItHasFigures(t *testing.T) {
	dir := t.TempDir()
	earlier := filepath.Join(dir, "compare.json")
	for flags, stays := range map[string]bool{"--block-txs 10000 --blocks 1": true, "--blocks 1": false} {
		require.NoError(t, os.WriteFile(earlier, []byte("earlier"), 0o644))
		args := append([]string{"compare", "--out", dir}, strings.Fields("--consensus raft --nodes 1 --network wan --budget 0 "+flags)...)
		require.Equal(t, stays, Run(t.Context(), cointest.App(), args, io.Discard, io.Discard) != nil)
		content, err := os.ReadFile(earlier)
		require.NoError(t, err)
		require.Equal(t, stays, string(content) == "earlier")
	}
	left, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, left, 3)
}

func TestCompareTakesABacklogBeyondTheDefaultMempool(t *testing.T) {
	if !long.On() {
		t.Skip("signs and checks 40,000 transfers; needs -long")
	}
	c := runCompare(t.Context(), t, cointest.App(), "--consensus raft --nodes 1 --network wan --block-txs 5000 --blocks 8")
	require.NoError(t, c.err, c.stdout)
	require.Positive(t, *c.Results[0].Throughput)
}

func TestCompareRefusesBadFlags(t *testing.T) {
	for flags, want := range map[string]string{
		"--consensus paxos":             `"paxos": want some of leaderschedule`,
		"--consensus=":                  "--consensus is empty",
		"--nodes 4,101":                 "--nodes 101: want 1 to 100",
		"--nodes 4,4":                   "has 4 twice",
		"--network moon":                "lan, wan",
		"--faults none,crash":           `--faults "none"`,
		"--block-txs 0":                 "--block-txs 0",
		"--blocks 12501 --block-txs 16": "want 1 to 12500",
		"--blocks 99999":                "want 1 to 12500",
		"--seeds 0":                     "--seeds 0: want 1 to 100",
		"--verify-cost -1ms":            "--verify-cost -1ms: want 0 to 100ms",
		"--budget -1s":                  "--budget -1s",
		"--out=":                        `--out ""`,
	} {
		c := runCompare(t.Context(), t, cointest.App(), flags)
		require.ErrorContains(t, c.err, want)
		require.Empty(t, c.stdout+c.stderr+c.page)
	}
	a := cointest.App()
	a.Load = nil
	require.ErrorContains(t, runCompare(t.Context(), t, a, "").err, "has no Load")
}
