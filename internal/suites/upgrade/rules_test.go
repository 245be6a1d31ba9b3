//go:build wide

package upgrade

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
)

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
