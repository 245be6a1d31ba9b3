//go:build wide

package upgrade

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/suites/upgrade/recordingtest"
)

const simulated = "simulated" // the program in testdata

// resumeSimulation returns the reports of the release and of today's program about the stores that the release has left.
func resumeSimulation[T any](t *testing.T, flags string) (before, after T) {
	args := func(site recordingtest.Site) []string {
		return append(strings.Fields(flags), "-file", filepath.Join(site.Dir, "stores"))
	}
	resume := func(binary string, site recordingtest.Site) (report T) {
		out := run(t, binary, args(site)...)
		require.NoError(t, json.Unmarshal([]byte(out), &report), out)
		return report
	}
	site, before := recordingtest.Written(t, source, 0, func(site recordingtest.Site) T {
		run(t, released(simulated), append(args(site), "-write")...)
		return resume(released(simulated), site)
	})
	return before, resume(current(simulated), site)
}

// bftReport describes the validators of a bftchain before they have peers, and then all nodes after two more words.
type bftReport struct {
	Opened, Resumed []struct {
		Words, Pending []string
		Missing        []int
		Blocks         []bftBlock
	}
}

type bftBlock struct {
	Height uint64
	Hash   string
	Bytes  int
}

// resumeBFTChain checks that the validators have their blocks, states, journal and undecided votes.
// The program fails if one of them signs twice or is blamed.
func resumeBFTChain(t *testing.T, flags string) bftReport {
	before, after := resumeSimulation[bftReport](t, "-subject bftchain "+flags)
	require.Equal(t, before.Opened, after.Opened)
	var pending []string
	for _, n := range after.Opened {
		pending = append(pending, n.Pending...)
	}
	require.Equal(t, []string{"pending"}, pending)
	require.Len(t, after.Resumed, size+1)
	for i, n := range after.Resumed {
		require.Equal(t, slices.Concat(before.Opened[0].Words, []string{"pending", "new"}), n.Words, "node %d", i)
	}
	return after
}

func needBFTChain(t *testing.T) {
	if !needRelease(t).bftchain {
		t.Skip("this release has no bftchain")
	}
}

// The validators have pruned, so the new follower needs a snapshot. Two of them have voted without a quorum.
func TestModulesBFTChainStores(t *testing.T) {
	needBFTChain(t)
	forEach(t, bftProtocols, func(t *testing.T, protocol string) {
		r := resumeBFTChain(t, "-consensus "+protocol)
		require.Greater(t, r.Opened[0].Blocks[0].Height, uint64(1), "the chain is not pruned")
	})
}

// The new follower derives each block from the stored decisions, which include empty batches.
func TestModulesBFTChainFullDAGBlock(t *testing.T) {
	needBFTChain(t)
	r := resumeBFTChain(t, "-consensus bullshark -full")
	stored := r.Opened[0].Blocks
	require.True(t, slices.ContainsFunc(stored, func(b bftBlock) bool { return b.Bytes > 1000<<10 }), "no block is full: %v", stored)
	require.Equal(t, stored, r.Resumed[size].Blocks[:len(stored)])
}

// A validator that has started after its trust period obeys a pin, although it has made new blocks since.
func TestStoredLateStart(t *testing.T) {
	if !needRelease(t).lateStart {
		t.Skip("this release stores no late start")
	}
	_, behind := resumeSimulation[string](t, "-subject late")
	require.Contains(t, behind, "lead to its pin")
}

// Founders with version 2 begin with version 1, which a founder has that is down.
func TestServiceKeepsLowestVersionOfFounders(t *testing.T) {
	if !needRelease(t).lowestVersion {
		t.Skip("this release does not store that version")
	}
	_, version := resumeSimulation[int](t, "-subject founders")
	require.Equal(t, 1, version)
}
