package upgrade

import (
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
// goes through another change of stake under the new ones.
func TestRollingSwitchOfRules(t *testing.T) {
	forEach(t, needRelease(t).outdatedRules, func(t *testing.T, protocol string) {
		w := newNetwork(t, protocol, true)
		l := newLoad(w)
		restart := func(nodes ...*server) {
			for _, n := range nodes {
				stop(syscall.SIGTERM, n)
				w.start(current(testnet), n)
				l.advance(2)
			}
		}
		w.start(released(testnet), w.nodes...)
		w.bond()
		await(t, "the bond counts", func() bool { l.submit(w.nodes[0]); return w.bonded(w.nodes[0]) })
		stored := w.chain(w.nodes[0])

		restart(w.nodes...)
		w.flags = []string{"--rules", "1"}
		restart(w.nodes[:size/2]...)
		for _, n := range w.nodes {
			await(t, n.name+" knows that half are ready", func() bool { return strings.Contains(w.status(n).RulesAdvice, "not ready: 2") })
			require.Zero(t, w.status(n).Rules)
		}
		require.Contains(t, run(t, current(testnet), "status", "--node", w.nodes[0].url()), "all members support rule version 1")
		restart(w.nodes[size/2:]...)
		for _, n := range w.nodes {
			await(t, n.name+" switches", func() bool { return w.status(n).Rules == 1 })
		}

		w.bond()
		await(t, "the second bond counts", func() bool {
			l.submit(w.nodes[0])
			return slices.ContainsFunc(getJSON[api.Validators](w.nodes[0], "/validators").Validators, func(v api.Validator) bool { return v.Weight == 1200 })
		})
		l.advance(5)
		l.settle()
		w.requirePrefix(w.nodes[0], stored)
		run(t, current(testnet), "light", "bob", "--home", w.dir, "--consensus", protocol, "--node", w.nodes[0].url()) // by old and new certificates
		stop(syscall.SIGTERM, w.nodes...)
		w.requireRefusedByRelease(w.nodes[0])
	})
}

func (w *network) requireRefusedByRelease(n *server) {
	cmd := command(w.t, released(testnet), "node", "--home", filepath.Join(w.dir, n.name), "--until-stdin-closes")
	stdin, err := cmd.StdinPipe()
	require.NoError(w.t, err)
	defer time.AfterFunc(giveUpAfter, func() { _ = stdin.Close() }).Stop()
	out, err := cmd.CombinedOutput()
	require.Error(w.t, err)
	require.Contains(w.t, string(out), "version 1000 instead of 1")
}
