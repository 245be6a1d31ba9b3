package main

import (
	"bytes"
	"context"
	"encoding/json"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/store"
)

func TestMain(m *testing.M) {
	long.CollectLess()
	registrytest.NoLeaks(m)
}

// small is a network for tests: minutes by default, an hour with -long.
func small(minutes float64) options {
	o := options{nodes: 4, neighbours: 8, slot: time.Second, hours: minutes / 60, load: 2, seed: 7}
	if long.On() {
		o.nodes, o.hours = 50, 1
	}
	return o
}

func traceOf(t *testing.T, o options) string {
	t.Helper()
	r, err := simulate(o)
	require.NoError(t, err)
	require.NotZero(t, r.Blocks)
	require.NotZero(t, r.OnChain)
	return r.Trace
}

// TestTrace: the same run is the same to the last step, on one processor too; another seed, and one message a microsecond later, make it another.
func TestTrace(t *testing.T) {
	o := small(0.3)
	first := traceOf(t, o)
	require.Equal(t, first, traceOf(t, o))
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	require.Equal(t, first, traceOf(t, o))

	late, other := o, o
	late.late, other.seed = 1000, 8
	require.NotEqual(t, first, traceOf(t, late))
	require.NotEqual(t, first, traceOf(t, other))
}

func TestEveryProtocol(t *testing.T) {
	traces := map[string]bool{}
	names := builtin.Catalog().Names()
	for i, name := range names[:long.Width(2, len(names))] {
		o := options{consensus: name, nodes: 4, neighbours: 8, slot: time.Second, hours: 0.003, load: 1, seed: 7}
		traces[traceOf(t, o)] = true
		require.Len(t, traces, i+1, name)
		require.Equal(t, i > 0, strings.Contains(o.line(), "--consensus "+name))
	}
	require.ErrorContains(t, options{consensus: "paxos"}.validate(), "there are leaderschedule, ")
	require.ErrorContains(t, options{consensus: "raft", nodes: 65}.validate(), "at most 64")
}

// TestFaults: losses of power and partitions come about, and harm nothing.
func TestFaults(t *testing.T) {
	o := small(4)
	o.load, o.crash, o.partition = 0.5, time.Minute, 90*time.Second
	r, err := simulate(o)
	require.NoError(t, err)
	require.NotZero(t, r.Faults["crash"])
	require.NotZero(t, r.Faults["partition"])
	require.NotZero(t, r.Rollbacks)
}

// hasty is a store that says durable when something is written: the bug that a loss of power brings to light.
type hasty struct{ store.Store }

func (h hasty) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	return h.Store.Apply(ctx, b, min(d, store.Written))
}

// TestForgottenPromise: a node whose store breaks its word forgets what it has accepted, and that is found.
func TestForgottenPromise(t *testing.T) {
	long.SkipUnlessWide(t)
	o := options{nodes: 1, neighbours: 2, slot: time.Second, hours: 0.05, load: 2, seed: 1, crash: 30 * time.Second}
	_, err := simulate(o)
	require.NoError(t, err)
	o.plant = func(s store.Store) store.Store { return hasty{s} }
	_, err = simulate(o)
	require.ErrorContains(t, err, "has accepted")

	o.shrink = 100
	said := o.least(err)
	require.Regexp(t, `(?s)^it takes no more than \d of \d\d+ faults and transfers:\n.*s crash node0\n.*\nreplay them: go run .* --only '[^']+'$`, said)
	_, o.only, _ = strings.Cut(strings.TrimSuffix(said, "'"), " --only '")
	_, err = simulate(o)
	require.ErrorContains(t, err, "has accepted")
}

func run(args ...string) (status int, stdout, stderr string) {
	var out, err bytes.Buffer
	status = execute(args, &out, &err)
	return status, out.String(), err.String()
}

func TestCommand(t *testing.T) {
	args := []string{"--nodes", "2", "--slot", "1s", "--hours", "0.003", "--load", "1", "--seed", "7"}
	status, stdout, stderr := run(args...)
	require.Zero(t, status, stderr)
	lines := strings.Split(strings.TrimSpace(stdout), "\n")
	require.Regexp(t, `^trace [0-9a-f]{16} nodes 2 hours 0\.003$`, lines[len(lines)-1])

	status, stdout, _ = run(append(args, "--json")...)
	require.Zero(t, status)
	var r result
	require.NoError(t, json.Unmarshal([]byte(stdout), &r))
	require.Contains(t, lines[len(lines)-1], r.Trace)
}

// TestCommandFails: with one line that says how to have it again, and status 1.
func TestCommandFails(t *testing.T) {
	status, _, stderr := run("--nodes", "2", "--slot", "1s", "--hours", "0.003", "--load", "1", "--crash", "5h")
	require.Equal(t, 1, status)
	require.Contains(t, stderr, "crash never came about")
	require.Contains(t, stderr, "\nreplay: go run ./examples/simnet --nodes 2 --neighbours 8 --slot 1s --hours 0.003 --load 1 --seed 1 --crash 5h0m0s\n")
}

func TestRefusals(t *testing.T) {
	for _, args := range [][]string{
		{"--nodes", "0"}, {"--nodes", "1000"}, {"--neighbours", "3"}, {"--slot", "1us"}, {"--hours", "0"}, {"--hours", "NaN"}, {"--load", "-1"}, {"--load", "NaN"},
		{"--crash", "-1s"}, {"--late", "-1"}, {"--nodes", "1", "--partition", "1m"},
	} {
		status, _, stderr := run(args...)
		require.Equal(t, 1, status)
		require.Contains(t, stderr, args[len(args)-2], "it names the flag")
	}
}

// TestDials: all are connected, each to as many as asked for, and no two dial each other.
func TestDials(t *testing.T) {
	for n := 1; n <= 60; n++ {
		for _, neighbours := range []int{2, 4, 8} {
			degree, seen, todo := make([]int, n), map[int]bool{0: true}, []int{0}
			links := map[[2]int]bool{}
			for i := range n {
				for _, j := range dials(i, n, neighbours) {
					require.NotEqual(t, i, j)
					require.False(t, links[[2]int{i, j}] || links[[2]int{j, i}], "%d of %d dials %d twice", i, n, j)
					links[[2]int{i, j}] = true
					degree[i]++
					degree[j]++
				}
			}
			for ; len(todo) > 0; todo = todo[1:] {
				for l := range links {
					for _, pair := range [][2]int{l, {l[1], l[0]}} {
						if pair[0] == todo[0] && !seen[pair[1]] {
							seen[pair[1]] = true
							todo = append(todo, pair[1])
						}
					}
				}
			}
			require.Len(t, seen, n)
			for _, d := range degree {
				require.Equal(t, min(neighbours, n-1), d, "%d nodes", n)
			}
		}
	}
}
