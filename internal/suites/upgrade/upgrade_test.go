//go:build wide

package upgrade

import (
	"encoding/json"
	"fmt"
	"maps"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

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

// A quorum is three of the four nodes. So finality with two of each version, or with one node down,
// shows that old and new nodes vote together.
func TestRollingUpgrade(t *testing.T) {
	r := needPrograms(t)
	forEach(t, r.shapes+" "+r.changed, func(t *testing.T, protocol string) {
		w := newNetwork(t, protocol, r.staking)
		l := newLoad(w)
		w.start(released(testnet), w.nodes...)
		l.advance(5)
		for i, n := range w.nodes {
			stop(syscall.SIGTERM, n)
			if protocol != "snowman" { // its default parameters need all four
				l.advance(4)
			}
			w.start(current(testnet), n)
			l.advance(4)
			w.requireRules(n)
			if r.batches && i == 1 { // two nodes of each version
				l.bursts()
			}
			l.settle()
			if r.staking && i == 0 { // the weights change while the versions are mixed
				w.bond()
			}
			w.awaitFinality()
		}
		stop(syscall.SIGTERM, w.nodes...)
	})
}
