//go:build wide

package upgrade

import (
	"encoding/json"
	"fmt"
	"maps"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/api"
)

// requireRules checks that a node has kept the version of the rules with which the release began.
func (w *network) requireRules(n *server) {
	w.t.Helper()
	if r := releases[*commit]; listed(r.versionedRules, w.protocol) {
		await(w.t, fmt.Sprintf("%s runs version %d of the rules", n.name, r.rules), func() bool { return w.status(n).Rules == r.rules })
	}
}

func (w *network) requirePrefix(n *server, want []api.Block) {
	w.t.Helper()
	got := w.chain(n)
	got = got[:min(len(got), len(want))]
	for i, b := range got { // today's blocks and transfers may have more keys
		if want[i].Time.IsZero() || b.Time.IsZero() { // one of the two nodes runs the release
			got[i].Time = want[i].Time
			got[i].Events = want[i].Events
		}
		for j, transfer := range b.Transfers[:min(len(b.Transfers), len(want[i].Transfers))] {
			maps.DeleteFunc(transfer.Fields, func(key string, _ json.RawMessage) bool { return want[i].Transfers[j].Fields[key] == nil })
		}
	}
	require.Equal(w.t, want, got, "blocks of %s", n.name)
}

func TestRollingUpgrade(t *testing.T) {
	forEach(t, needPrograms(t).shapes, func(t *testing.T, protocol string) {
		w := newNetwork(t, protocol)
		w.upgradeUnderLoad(w.requireRules)
	})
}

// The newest release can found a network on older rules, so today's nodes must still vote under those.
// Version 1 runs only with -long.
func TestRollingUpgradeUnderOlderRules(t *testing.T) {
	r, ceilings := needPrograms(t), "0"
	if long.On() {
		ceilings += " 1"
	}
	forEach(t, r.versionedRules, func(t *testing.T, protocol string) {
		forEach(t, ceilings, func(t *testing.T, ceiling string) {
			w := newNetwork(t, protocol)
			w.flags = []string{"--rules-ceiling", ceiling}
			w.upgradeUnderLoad(func(n *server) {
				await(t, n.name+" runs version "+ceiling+" of the rules", func() bool { return fmt.Sprint(w.status(n).Rules) == ceiling })
			})
		})
	})
}

// upgradeUnderLoad founds a network with the release, replaces one node after the other, and checks the
// rules of each. A quorum is three of the four nodes. So finality with two of each version, or with one
// node down, shows that old and new nodes vote together.
func (w *network) upgradeUnderLoad(requireRules func(*server)) {
	l := newLoad(w)
	w.start(released(testnet), w.nodes...)
	l.advance(5)
	for i, n := range w.nodes {
		stop(syscall.SIGTERM, n)
		if w.protocol != "snowman" { // its default parameters need all four
			l.advance(4)
		}
		w.start(current(testnet), n)
		l.advance(4)
		requireRules(n)
		if i == 1 { // two nodes of each version
			l.bursts()
		}
		l.settle()
		if i == 0 { // the weights change while the versions are mixed
			w.bond()
		}
		w.awaitFinality()
	}
	stop(syscall.SIGTERM, w.nodes...)
}
