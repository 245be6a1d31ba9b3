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

// requireRules checks that a node whose quorum is not upgraded has kept the version of the rules with which the release began.
func (w *network) requireRules(n *server) {
	w.t.Helper()
	if r := releases[*commit]; listed(r.versionedRules, w.protocol) {
		w.awaitRules(r.firstRules(w.protocol), n)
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
	r := needPrograms(t)
	forEach(t, r.shapes, func(t *testing.T, protocol string) {
		w := newNetwork(t, protocol)
		w.start(released(testnet), w.nodes...)
		w.upgradeUnderLoad(r.firstRules(protocol), w.rulesUnasked())
		w.replayOnNewNode(current(testnet))
		stop(syscall.SIGTERM, w.nodes...)
	})
}

// A ceiling keeps a network on the rules with which it was founded, so today's nodes must vote under those
// beside the release's. Version 1 runs only with -long.
func TestRollingUpgradeUnderOlderRules(t *testing.T) {
	r, founded := needPrograms(t), []uint32{0}
	if long.On() {
		founded = append(founded, 1)
	}
	forEach(t, r.versionedRules, func(t *testing.T, protocol string) {
		for _, version := range founded {
			t.Run(fmt.Sprint(version), func(t *testing.T) {
				t.Parallel()
				w := newNetwork(t, protocol)
				w.flags = []string{"--rules-ceiling", fmt.Sprint(version)}
				w.start(released(testnet), w.nodes...)
				w.upgradeUnderLoad(version, version)
				stop(syscall.SIGTERM, w.nodes...)
			})
		}
	})
}

// upgradeUnderLoad replaces one node of the release after the other. A quorum is three of the four nodes.
// So finality with two of each version, or with one node down, shows that old and new nodes vote together.
// The restart that completes a quorum switches the rules, also on a node of the release.
func (w *network) upgradeUnderLoad(founded, switched uint32) {
	quorum := size - 1
	if w.protocol == "snowman" { // its default parameters need all four
		quorum = size
	}
	l := newLoad(w)
	l.advance(5)
	for i, n := range w.nodes {
		stop(syscall.SIGTERM, n)
		if quorum < size {
			l.advance(4)
		}
		w.start(current(testnet), n)
		l.advance(4)
		switch {
		case !listed(releases[*commit].versionedRules, w.protocol):
		case i+1 < quorum:
			w.awaitRules(founded, w.nodes...)
		default:
			w.awaitRules(switched, w.nodes...)
		}
		if i == 1 { // two nodes of each version
			l.bursts()
		}
		l.settle()
		if i == 0 { // the weights change while the versions are mixed
			w.bond()
		}
		w.awaitFinality()
	}
}
