//go:build wide

package upgrade

import (
	"fmt"
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
)

// rulesUnasked returns the version to which a network of today's nodes switches by itself.
func (w *network) rulesUnasked() uint32 {
	if listed("gasper mysticeti bullshark", w.protocol) {
		return 3
	}
	return 2
}

func (w *network) awaitRules(version uint32, nodes ...*server) {
	w.t.Helper()
	for _, n := range nodes {
		await(w.t, fmt.Sprintf("%s runs version %d of the rules", n.name, version), func() bool { return w.status(n).Rules == version })
	}
}

// foundUnderRules2 has the release make the first block under version 2, and stops it.
func (w *network) foundUnderRules2() {
	w.flags = []string{"--rules-ceiling", "2"}
	w.start(released(testnet), w.nodes...)
	w.awaitHeight(1)
	stop(syscall.SIGTERM, w.nodes...)
	w.flags = nil
}

// switchRules sees a running network of today's nodes from an earlier version to the newest, and stops it.
func (l *load) switchRules(stored []api.Block) {
	l.awaitRules(l.rulesUnasked(), l.nodes...)
	l.awaitFinality()
	l.bondUpTo(1200)
	l.bondUpTo(1300)
	l.advance(5)
	l.settle()
	l.requirePrefix(l.nodes[0], stored)
	run(l.t, current(testnet), "light", "bob", "--home", l.dir, "--consensus", l.protocol, "--node", l.nodes[0].url()) // by old and new certificates
	stop(syscall.SIGTERM, l.nodes...)
}

// A network that the release has switched to version 3 keeps it, and blocks need nodes of both versions.
func TestStoredRules3(t *testing.T) {
	forEach(t, needRelease(t).optionalRules, func(t *testing.T, protocol string) {
		w, blocks := writtenNetwork(t, protocol, func(w *network) []api.Block {
			w.initTestnet(true)
			w.foundUnderRules2()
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
