//go:build wide

package upgrade

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
)

// A staked network of the release is upgraded under load, keeps its rules until a quorum asks, and then
// goes through two more changes of stake, which begin strict epochs.
func TestRollingSwitchOfRules(t *testing.T) {
	forEach(t, needPrograms(t).outdatedRules, func(t *testing.T, protocol string) {
		w := newNetwork(t, protocol, true)
		l := newLoad(w)
		w.start(released(testnet), w.nodes...)
		w.bond()
		await(t, "the bond counts", func() bool { l.submit(w.nodes[0]); return w.bonded(w.nodes[0]) })
		w.awaitFinality()
		final := w.status(w.nodes[0]).Final
		stored := w.chain(w.nodes[0])[:final]
		before := w.status(w.nodes[0]).Rules

		l.restart(w.nodes...)
		l.switchRules(before, stored)
		w.requireRefusedByRelease(w.nodes[0])
	})
}

func (l *load) restart(nodes ...*server) {
	for _, n := range nodes {
		stop(syscall.SIGTERM, n)
		l.start(current(testnet), n)
		l.advance(2)
	}
}

// switchRules takes a running network of today's nodes from an earlier version to the newest, and stops it.
func (l *load) switchRules(before uint32, stored []api.Block) {
	newest := uint32(2)
	if listed("mysticeti bullshark", l.protocol) {
		newest = 3
	}
	l.flags = []string{"--rules", fmt.Sprint(newest)}
	l.restart(l.nodes[:size/2]...)
	for _, n := range l.nodes {
		await(l.t, n.name+" knows that half are ready", func() bool { return strings.Contains(l.status(n).RulesAdvice, "not ready: 2") })
		require.Equal(l.t, before, l.status(n).Rules)
	}
	require.Contains(l.t, run(l.t, current(testnet), "status", "--node", l.nodes[0].url()), fmt.Sprint("all members support rule version ", newest))
	l.restart(l.nodes[size/2:]...)
	for _, n := range l.nodes {
		await(l.t, n.name+" switches", func() bool { return l.status(n).Rules == newest })
	}

	l.bondUpTo(1200)
	l.bondUpTo(1300)
	l.advance(5)
	l.settle()
	l.requirePrefix(l.nodes[0], stored)
	run(l.t, current(testnet), "light", "bob", "--home", l.dir, "--consensus", l.protocol, "--node", l.nodes[0].url()) // by old and new certificates
	stop(syscall.SIGTERM, l.nodes...)
}

// Three of today's nodes found a staked network with one of the release. A release without version 2
// needs a ceiling, or else stops at once, and the others name that flag. Without staking it goes on.
func TestRollingFoundersOfBothReleases(t *testing.T) {
	r := needPrograms(t)
	if r.rules == 0 {
		t.Skip("this release predates rule versions")
	}
	outdated := r.rules < 2
	setups := "staked"
	if outdated {
		setups += " ceiling unstaked"
	}
	forEach(t, setups, func(t *testing.T, setup string) {
		w := newNetwork(t, "tendermint", setup != "unstaked")
		l := newLoad(w)
		older, newer := w.nodes[size-1], w.nodes[:size-1]
		w.start(released(testnet), older)
		if setup == "ceiling" {
			w.flags = []string{"--rules-ceiling", "1"}
		}
		w.start(current(testnet), newer...)
		if outdated && setup == "staked" {
			await(t, "the older founder stops", older.ended)
			older.process = nil
			l.advance(3)
			w.awaitAdviceOfCeiling(newer)
			return
		}
		l.advance(3)
		if setup == "unstaked" {
			w.awaitAdviceOfCeiling(newer)
		} else {
			l.bondUpTo(1100)
			l.bondUpTo(1200)
		}
		l.advance(5)
		l.settle()
	})
}

func (w *network) awaitAdviceOfCeiling(nodes []*server) {
	const flag = "--rules-ceiling 1"
	for _, n := range nodes {
		await(w.t, n.name+" names the flag", func() bool {
			return strings.Contains(w.status(n).RulesAdvice, flag) && strings.Contains(n.get("/conditions"), flag)
		})
	}
}

// Only the DAGs have version 3. Their founders begin with version 2, so they need no ceiling either.
func TestRollingDAGFoundersOfBothReleases(t *testing.T) {
	if needPrograms(t).rules != 2 {
		t.Skip("the newest rules of this release are not those of a new DAG")
	}
	forEach(t, "mysticeti bullshark", func(t *testing.T, protocol string) {
		w := newNetwork(t, protocol, true)
		l := newLoad(w)
		w.start(released(testnet), w.nodes[size-1])
		w.start(current(testnet), w.nodes[:size-1]...)
		l.advance(3)
		l.bondUpTo(1100)
		l.advance(5)
		l.settle()
		w.requireRules(w.nodes[0])
	})
}

// A network that the release has switched to version 3 keeps it, and blocks need nodes of both versions.
func TestStoredRules3(t *testing.T) {
	forEach(t, needRelease(t).optionalRules, func(t *testing.T, protocol string) {
		w, blocks := writtenNetwork(t, protocol, func(w *network) []api.Block {
			w.initTestnet(true)
			w.flags = []string{"--rules", "3"}
			w.start(released(testnet), w.nodes...)
			for _, n := range w.nodes {
				await(w.t, n.name+" switches", func() bool { return w.status(n).Rules == 3 })
			}
			w.awaitHeight(4)
			blocks := w.chain(w.nodes[0])
			w.awaitHeight(uint64(len(blocks)) + 4)
			stop(syscall.SIGKILL, w.nodes[:size/2]...)
			stop(syscall.SIGTERM, w.nodes[size/2:]...)
			return blocks
		})
		upgraded := w.nodes[0]
		w.start(current(testnet), w.nodes[:size/2]...)
		w.requirePrefix(upgraded, blocks)
		w.start(oldest(testnet), w.nodes[size/2:]...)
		w.awaitHeight(w.status(upgraded).Height + 10)
		require.EqualValues(t, 3, w.status(upgraded).Rules)
	})
}

// bondUpTo bonds once, and waits until node0 votes with the resulting weight.
func (l *load) bondUpTo(weight uint64) {
	l.bond()
	await(l.t, "the bond counts", func() bool {
		l.submit(l.nodes[0])
		return slices.ContainsFunc(getJSON[api.Validators](l.nodes[0], "/validators").Validators, func(v api.Validator) bool { return v.Weight == weight })
	})
}

func (w *network) requireRefusedByRelease(n *server) {
	cmd := command(w.t, released(testnet), "node", "--home", filepath.Join(w.dir, n.name), "--until-stdin-closes")
	stdin, err := cmd.StdinPipe()
	require.NoError(w.t, err)
	defer time.AfterFunc(giveUpAfter, func() { _ = stdin.Close() }).Stop()
	out, err := cmd.CombinedOutput()
	require.Error(w.t, err)
	// The last is for a tip of strict epochs, which v0.3.0 reads before the version.
	require.Regexp(w.t, "version 1000 instead of 1|the store has switched to version [23]|storedTip", string(out))
}
