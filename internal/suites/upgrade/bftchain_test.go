//go:build wide

package upgrade

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/suites/upgrade/recordingtest"
)

// Each validator is killed with a word in its journal. Halfway, a follower of each tree needs a snapshot,
// and three validators of both trees must decide without the fourth.
func TestLiveBFTChainRollingUpgrade(t *testing.T) {
	needPrograms(t)
	forEach(t, bftProtocols, func(t *testing.T, protocol string) {
		w := newBFTNetwork(t, protocol, "-prune")
		w.start(released(bftnode), 0, 1, 2, 3)
		upgrade := func(i int) {
			w.submit(i, 0)
			w.kill(i)
			w.start(current(bftnode), i)
			w.submit(i, 0)
			w.awaitAllWords(0, 1, 2, 3)
		}
		upgrade(0)
		upgrade(1)
		for slices.ContainsFunc([]int{0, 1, 2, 3}, func(i int) bool { return w.status(i).Base == 0 }) {
			w.submit(len(w.words)%size, 0)
			w.awaitAllWords(0, 1, 2, 3)
		}
		w.start(released(bftnode), firstFollower)
		w.start(current(bftnode), secondFollower)
		w.awaitAllWords(firstFollower, secondFollower)

		w.kill(2)
		w.submit(firstFollower, 0)
		w.submit(secondFollower, 0)
		w.awaitAllWords(0, 1, 3)
		w.start(current(bftnode), 2)
		upgrade(3)
		w.awaitAllWords(0, firstFollower, secondFollower)
		w.requireNoOffence()
	})
}

// All validators are killed during a stall, with a word in their pools, and start with today's program.
func TestLiveBFTChainJointUpgrade(t *testing.T) {
	needPrograms(t)
	forEach(t, bftProtocols, func(t *testing.T, protocol string) {
		w := newBFTNetwork(t, protocol, "-prune")
		w.start(released(bftnode), 0, 1, 2, 3)
		w.submit(0, 0)
		w.awaitAllWords(0, 1, 2, 3)
		w.kill(2, 3)
		w.submit(1, 0)
		w.await("has the word", func(s bftStatus) bool { return s.Pending > 0 || len(s.Words) == len(w.words) }, 0)
		w.kill(0, 1)

		w.start(current(bftnode), 0, 1, 2, 3, firstFollower)
		w.submit(firstFollower, 0)
		w.awaitAllWords(0, 1, 2, 3, firstFollower)
		w.requireNoOffence()
	})
}

// stallAndKillLeader lets the release's leader and a witness vote for a block without a quorum.
func stallAndKillLeader(t *testing.T) (w *bftNetwork, leader, witness int) {
	w = newBFTNetwork(t, "tendermint")
	w.open(released(bftnode), 0, 1, 2, 3)
	await(t, "a validator leads", func() bool {
		leader = slices.IndexFunc(w.nodes[:size], func(n *server) bool { return getJSON[bftStatus](n, "/status").Leads })
		return leader >= 0
	})
	witness = (leader + 1) % size
	w.connect(leader, witness)
	w.submit(leader, 0)
	w.await("has two votes", func(s bftStatus) bool { return s.Voters == 2 }, leader, witness)
	w.kill(leader)
	return w, leader, witness
}

// The leader returns with today's program and a further word, and votes before it hears of its earlier vote.
func TestLiveBFTChainNoSecondSignature(t *testing.T) {
	needPrograms(t)
	resume := func(w *bftNetwork, leader int) {
		w.open(current(bftnode), leader)
		w.submit(leader, 0)
		w.await("has voted", func(s bftStatus) bool { return s.Voted }, leader)
		w.connect(leader)
	}
	t.Run("its own store", func(t *testing.T) {
		w, leader, witness := stallAndKillLeader(t)
		resume(w, leader)
		w.await("has both words", func(s bftStatus) bool { return s.Pending == 2 }, witness)
		w.connect(0, 1, 2, 3)
		w.awaitAllWords(0, 1, 2, 3)
		w.requireNoOffence()
	})
	t.Run("the control has no store and no generation file", func(t *testing.T) {
		w, leader, witness := stallAndKillLeader(t)
		require.NoError(t, os.RemoveAll(w.store(leader)))
		require.NoError(t, os.RemoveAll(w.store(leader)+".generation"))
		resume(w, leader)
		await(t, "the witness has evidence", func() bool {
			return strings.Contains(readFile(t, w.nodes[witness].log), offence+": a validator has signed twice")
		})
	})
}

// The release's generation file refuses an emptied store, and one that lacks the release's last votes.
func TestLiveBFTChainGenerationFile(t *testing.T) {
	needPrograms(t)
	w := newBFTNetwork(t, "tendermint")
	copies := t.TempDir()
	w.start(released(bftnode), 1, 2, 3)
	for _, name := range []string{"older", "newest"} {
		w.start(released(bftnode), 0)
		w.submit(0, 0)
		w.awaitAllWords(0)
		w.kill(0)
		recordingtest.Copy(t, w.store(0), filepath.Join(copies, name))
	}
	n := w.nodes[0]
	for i, stale := range []string{t.TempDir(), filepath.Join(copies, "older")} {
		replaceStore(t, w.store(0), stale)
		w.launch(current(bftnode), 0)
		await(t, "the node refuses a stale store", n.ended)
		require.Equal(t, i+1, strings.Count(readFile(t, n.log), "set VoteFrom"))
	}
	replaceStore(t, w.store(0), filepath.Join(copies, "newest"))
	w.start(current(bftnode), 0)
	w.kill(3) // so that the upgraded validator must vote
	w.submit(0, 0)
	w.awaitAllWords(0, 1, 2)
	w.requireNoOffence()
}

// Validators work off backlogs of their own. Each node derives the same blocks, also beyond the size that
// package node allows, and so does a follower of each tree that replays the decisions.
func TestLiveBFTChainFullDAGBlocks(t *testing.T) {
	needPrograms(t)
	const derivedBytesMax = 768 << 10 // in package node
	forEach(t, dagProtocols, func(t *testing.T, protocol string) {
		w := newBFTNetwork(t, protocol, "-relay=false")
		w.open(released(bftnode), 0, 1, 2)
		w.open(current(bftnode), 3)
		// The first validator fills a batch alone, since a decision of Mysticeti seldom has several.
		for i, count := range []int{48, 16, 16, 16} {
			for k := range count {
				w.submit(i, []int{45_000, 5_000}[k%2]) // a small word still fits after a large one has not
			}
		}
		w.connect(0, 1, 2, 3)
		w.awaitAllWords(0, 1, 2, 3)
		require.Greater(t, w.status(0).BodyBytesMax, derivedBytesMax, "no block is full")

		w.start(released(bftnode), firstFollower)
		w.start(current(bftnode), secondFollower)
		w.awaitAllWords(0, firstFollower, secondFollower)
		w.awaitRest(0)
		w.await("has the tip of node 0", func(s bftStatus) bool { return s.Tip == w.status(0).Tip }, 1, 2, 3, firstFollower, secondFollower)
		w.requireNoOffence()
	})
}

// The release rests with empty payloads, and proposes its whole pool. Today's validators always state a slot,
// and divide the pool among them. No node relays transactions here, so each word has one holder.
func TestLiveBFTChainMixedDAGRests(t *testing.T) {
	needPrograms(t)
	forEach(t, dagProtocols, func(t *testing.T, protocol string) {
		w := newBFTNetwork(t, protocol, "-relay=false")
		w.start(released(bftnode), 0, 1, 2, 3)
		for upgraded := range size - 1 {
			w.kill(upgraded)
			w.start(current(bftnode), upgraded)
			for holder := range size {
				w.submit(holder, 0)
				w.awaitAllWords(0, 1, 2, 3)
			}
			w.awaitRest(0)
			w.awaitRest(size - 1)
		}
		w.requireNoOffence()
	})
}
