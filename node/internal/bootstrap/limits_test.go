package bootstrap

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
)

func TestDensityAtTheEdges(t *testing.T) {
	for _, c := range []struct {
		name, selection, peers string
		height                 chain.BlockNo
	}{
		{"a peer below the final block is waited for", "aaaaaa", "aaa aaaaaaaaaa!", 6},
		{"a peer at the final block loses to a full window", "aaaaaa", "aaaa aaaaaaaaaa!", 12},
		{"a peer past the window keeps its count", "", "aaa.....aaa! bbbb.....b", 7},
	} {
		v := smallRule().Judge(State{}, peer(c.selection).Headers.Trim(2), peers(c.peers))
		require.Equal(t, c.height, v.Height, c.name)
	}
}

func TestForkOfAPublicPeerIsShortUpToKBlocks(t *testing.T) {
	const sparse = "......aaa!"
	r := smallRule()
	r.PeersExpected = 1
	r.PublicAfter = time.Minute
	for fork, fetched := range map[string]int{"bb!": 3, "bbb!": r.K} {
		v := r.Judge(State{}, peer("......a").Headers, append(peers(sparse), from(Public, fork)...))
		require.Equal(t, fetched, v.Chains[sparse].Len(), fork)
	}
}

func TestLosersPrevailOnlyWhileTheyAreEnough(t *testing.T) {
	const sparse = "......bbbb!"
	r := Rule{K: 2, Window: 6, Patience: time.Second, PublicAfter: 5 * time.Second, PeersExpected: 1, PeersMin: 2}
	all := append(from(Public, "aaa!"), peers(sparse+" ......bbbbb!")...)
	s := r.steps(State{}, int(r.PublicAfter/Tick), all)
	require.Equal(t, 4, r.Judge(s, chain.Fragment{}, all).Chains[sparse].Len())
	require.Equal(t, r.K, r.Judge(s, chain.Fragment{}, all[:2]).Chains[sparse].Len())
}

func TestLatecomerEarnsPatienceOnlyByNewHeadersAboveTheSelection(t *testing.T) {
	r := smallRule()
	chainOf := func(blocks int) chain.Fragment { return peer(strings.Repeat("a", blocks)).Headers }
	// spent returns the patience that a public peer has used after showing one height in each tick.
	spent := func(s State, selected int, heights ...int) time.Duration {
		for _, height := range heights {
			s = r.Step(s, chainOf(selected), []Peer{{ID: "late", Origin: Public, Headers: chainOf(height)}})
		}
		return s.buckets["late"].spent
	}
	require.Equal(t, Tick, spent(r.steps(State{}, 50, nil), 0, 0), "the sync begins with the first peer")

	late := r.steps(State{}, 50, peers("a!"))
	earned := 20 * headerCredit
	require.Equal(t, r.Patience+Tick-earned, spent(late, 0, 20))
	require.Equal(t, r.Patience+2*Tick-earned, spent(late, 0, 20, 20))
	require.Equal(t, r.Patience, spent(late, 20, 20), "the node has those blocks")
	require.Equal(t, r.Patience, spent(late, 0, 20, 0, 20), "it has shown them before")
}

func TestWaitsRunOnlyWhileThereIsSomethingToWaitFor(t *testing.T) {
	r := Rule{K: 2, Window: 6, Patience: time.Second, PublicAfter: 5 * time.Second, PeersExpected: 2, PeersMin: 1}
	for _, c := range []struct {
		name          string
		before, after []Peer
		wait          time.Duration
	}{
		{"a configured peer leaves", peers("aaa! aaaa!"), peers("aaa!"), r.Patience},
		{"the first peer is public", nil, from(Public, "aaa!"), r.PublicAfter},
	} {
		s := r.steps(r.steps(State{}, 100, c.before), int(c.wait/Tick)-1, c.after)
		require.EqualValues(t, r.K, r.Judge(s, chain.Fragment{}, c.after).Height, c.name)
		require.EqualValues(t, 3+r.K, r.Judge(r.steps(s, 1, c.after), chain.Fragment{}, c.after).Height, c.name)
	}
}

func TestPeerMayLeadByAWindowOrK(t *testing.T) {
	require.Equal(t, 100+64, Rule{K: 2, Window: 100}.Ahead())
	require.Equal(t, 100+64, Rule{K: 100, Window: 2}.Ahead())
	require.Equal(t, 5, Rule{K: 100, Window: 100, Lead: 5}.Ahead())
}

func TestForgeHeightDoesNotWrapAround(t *testing.T) {
	require.Zero(t, Rule{PeersMin: 1}.Judge(State{}, chain.Fragment{}, nil).ForgeHeight)
}

func TestUpTo(t *testing.T) {
	f := peer("aaaa").Headers.Trim(2)
	for height, tip := range []chain.BlockNo{2, 2, 2, 3, 4, 4} {
		require.Equal(t, tip, UpTo(f, chain.BlockNo(height)).Tip().BlockNo, height)
	}
}
