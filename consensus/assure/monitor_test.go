package assure

import (
	"context"
	"io"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/internal/supervise"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/store"
)

// bothKinds returns a log and a protocol with signed messages. Between them they have every simulation.
func bothKinds() map[string]Suite {
	return map[string]Suite{"raft": {Protocol: raft.Protocol(), Delays: 2}, "jolteon": {Protocol: jolteon.Protocol(), Delays: 3}}
}

func allSimulations(s Suite) Simulations {
	all := s.Networks()
	maps.Copy(all, s.Latencies())
	return all
}

// cancelling counts the writes of all nodes, and cancels a check at one of them.
type cancelling struct {
	writes, at int
	cancel     func()
}

type cancellingStore struct {
	store.Store
	by *cancelling
}

func (c *cancelling) configure(_ int, config *host.Config) {
	config.Store = cancellingStore{config.Store, c}
}

func (s cancellingStore) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	s.by.writes++
	if s.by.writes == s.by.at {
		s.by.cancel()
	}
	return s.Store.Apply(ctx, b, d)
}

// requireStops cancels a check at a write. Only tasks that are ready at that instant may write after it.
func requireStops(t *testing.T, s Suite, network string, at int) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	c := &cancelling{at: at, cancel: cancel}
	s.Configure = c.configure
	var out strings.Builder
	require.ErrorIs(t, s.Check(ctx, &out, host.CheckOptions{Seeds: 2, Network: network}), context.Canceled, network)
	require.Regexp(t, "\nINCOMPLETE: stopped.*\n$", out.String(), network)
	require.Less(t, c.writes, at+8, network)
}

func TestCancelledCheckStopsWithinItsSeed(t *testing.T) {
	for name, s := range bothKinds() {
		t.Run(name, func(t *testing.T) {
			for network := range s.Networks() {
				requireStops(t, s, network, 5)
			}
			requireStops(t, s, "", 5) // in the latencies, which come first
		})
	}
}

// The first seed runs twice, and both runs must be the same.
func TestCancelledRepetitionIsNoFinding(t *testing.T) {
	var first cancelling
	s := Suite{Protocol: raft.Protocol(), Configure: first.configure}
	require.NoError(t, s.Networks()["delays"](0).Err)
	requireStops(t, s, "delays", first.writes+5)
}

func TestCancelledCheckStopsAProtocolsOwnSimulation(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var slept int
	sleeper := func(ctx context.Context) error {
		cancel()
		for slept < 100 && env.Sleep(ctx, time.Second) == nil {
			slept++
		}
		return nil
	}
	own := func(seed uint64) *sim.Report { return sim.Run(seed, sleeper) }
	s := Suite{Protocol: raft.Protocol(), MoreNetworks: Simulations{"own": own}}
	require.ErrorIs(t, s.Check(ctx, io.Discard, host.CheckOptions{Seeds: 1, Network: "own"}), context.Canceled)
	require.Less(t, slept, 3)
	require.NoError(t, own(0).Err, "a run after the check")
}

func TestFindingOfAWholeRunOutlastsCancellation(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s := Suite{Protocol: raft.Protocol(), MoreNetworks: Simulations{"own": func(uint64) *sim.Report {
		cancel()
		return &sim.Report{Err: io.EOF}
	}}}
	require.ErrorIs(t, s.Check(ctx, io.Discard, host.CheckOptions{Seeds: 1, Network: "own"}), io.EOF)
}

// monitored runs a seed as a check does, and also returns its busiest link.
func monitored(t *testing.T, run func(uint64) *sim.Report, seed uint64) (report *sim.Report, link string) {
	m := newMonitor(t.Context(), io.Discard, "", 1)
	supervise.During(m, func() { report = run(seed) })
	return report, m.busiestLink()
}

func TestMonitorChangesNoRun(t *testing.T) {
	for protocol, plain := range bothKinds() {
		names := []string{"delays", "quorums"}
		if long.Slow.Wide() {
			names = append(names, "adversary", "everything", "twins", "slow links", "stake: inclusion")
		}
		for _, name := range append(names, inOrder(plain.Latencies())[0]) {
			run := allSimulations(plain)[name]
			if run == nil {
				continue
			}
			report, link := monitored(t, run, 1)
			require.Equal(t, run(1), report, "%s: %s", protocol, name)
			require.NotEmpty(t, link, "%s: %s", protocol, name)
		}
	}
}

type noise struct{ Padding []byte }

// noisy never elects a leader. At each heartbeat, member 2 sends member 1 a kilobyte.
func noisy() host.Protocol {
	type member struct {
		self rule.Peer
		beat *rule.Timer
	}
	table := func(setup replog.Setup) rule.Table[member] {
		beat := rule.Upon("beat",
			func(tx *rule.Tx, m member) bool {
				return tx.Given("is the talker", m.self == 2) && tx.Given("a beat is due", !m.beat.Armed(tx) || m.beat.Expired(tx))
			},
			func(tx *rule.Tx, m member) {
				m.beat.Arm(tx, setup.Heartbeat)
				tx.Send(1, noise{make([]byte, 1<<10)})
			})
		return rule.Table[member]{New: func(s *rule.Space) member { return member{s.Self(), s.Timer("beat")} }, Rules: []rule.Rule[member]{beat}}
	}
	return host.LogFamily[member]{Name: "noisy", Messages: canon.NewCodec(noise{}), Table: table, WriteBytes: func(rule.Message) int { return 0 }}
}

func TestBusiestLinkOnEveryTransport(t *testing.T) {
	s := Suite{Protocol: noisy(), Delays: 2, FixedMembers: true}
	// A campaign of a log draws whether it uses sessions. These seeds have both kinds.
	for name, seeds := range map[string]uint64{"adversary": 1, "delays": 6, inOrder(s.Latencies())[0]: 1} {
		for seed := range seeds {
			report, link := monitored(t, allSimulations(s)[name], seed)
			require.Error(t, report.Err)
			require.Contains(t, link, "from node 2 to node 1,", "%s, seed %d", name, seed)
		}
	}
}

// cancellingWriter keeps the first line that names the noisy link, and then cancels the check.
type cancellingWriter struct {
	line   string
	writer string // the number of its goroutine
	cancel func()
}

func (w *cancellingWriter) Write(line []byte) (int, error) {
	if w.line == "" && strings.Contains(string(line), "from node 2 to node 1,") {
		w.line = string(line)
		w.writer = seam.GoroutineID()
		w.cancel()
	}
	return len(line), nil
}

func TestSlowSeedPrintsItsBusiestLink(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	out := &cancellingWriter{cancel: cancel}
	m := newMonitor(ctx, out, "slow", 4)
	m.interval = 0
	s := Suite{Protocol: noisy(), FixedMembers: true}
	_, err := runSeeds(ctx, m, s.Networks()["adversary"], host.CheckOptions{Seeds: 4, Shard: 3, Shards: 4})
	require.ErrorIs(t, err, context.Canceled)
	require.Regexp(t, `^\.\.\. at seed 3 of 4: slow; the busiest link, from node 2 to node 1, has carried \d+ of \d+ bytes\n$`, out.line)
	require.Equal(t, seam.GoroutineID(), out.writer, "a writer need not be safe for concurrent use")
}

func TestEachSeedCountsItsOwnBytes(t *testing.T) {
	var out strings.Builder
	m := newMonitor(t.Context(), &out, "own", 2)
	m.interval = 0
	run := func(seed uint64) *sim.Report {
		m.Carried(int(seed), 2, 10)
		return &sim.Report{}
	}
	_, err := runSeeds(t.Context(), m, run, host.CheckOptions{Seeds: 2})
	require.NoError(t, err)
	require.Contains(t, out.String(), "seed 1 of 2: own; the busiest link, from node 1 to node 2, has carried 10 of 10 bytes")
}
