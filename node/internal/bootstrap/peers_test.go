package bootstrap

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
)

func from(origin Origin, text string) []Peer {
	all := peers(text)
	for i := range all {
		all[i].Origin = origin
	}
	return all
}

// ticksUntilFinal returns after how many ticks a block may become final, or 100. A new mute public peer
// arrives with each tick.
func (r Rule) ticksUntilFinal(all []Peer) (ticks int) {
	for s := (State{}); ticks < 100; ticks++ {
		now := append([]Peer{{ID: fmt.Sprint(ticks), Origin: Public}}, all...)
		if int(r.Judge(s, chain.Fragment{}, now).Height) > r.K {
			break
		}
		s = r.Step(s, chain.Fragment{}, now)
	}
	return ticks
}

func TestWhichPeersCount(t *testing.T) {
	for _, c := range []struct {
		name                       string
		dials, needed              int
		configured, chosen, public string
		ticks                      int
	}{
		{"no wait for public peers", 1, 1, "aaa!", "", "b", 0},
		{"the node dials nobody", 0, 1, "", "", "aaa!", 10},
		{"the dialled peer is absent", 1, 1, "", "", "aaa!", 50},
		{"the dialled peer is mute", 1, 1, ".", "", "aaa!", 60},
		{"a validator in its place", 1, 1, "", "aaa!", "", 10},
		{"too few are dialled", 1, 2, "aaa!", "", "aaaa!", 10},
		{"mute peers fill no count", 1, 2, "aaa!", "", "", 100},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := Rule{K: 2, Window: 6, Patience: time.Second, PublicAfter: 5 * time.Second, PeersExpected: c.dials, PeersMin: c.needed}
			all := append(peers(c.configured), append(from(Chosen, c.chosen), from(Public, c.public)...)...)
			require.Equal(t, c.ticks, r.ticksUntilFinal(all))
		})
	}
}

func TestDenserChainOfAPublicPeerWins(t *testing.T) {
	r := smallRule()
	r.PeersExpected = 1
	r.PublicAfter = time.Minute
	v := r.Judge(State{}, peer("b").Headers, append(peers("b..b..bb!"), from(Public, "aaaa!")...))
	require.Equal(t, 4, v.Chains["aaaa!"].Len())
	require.Equal(t, r.K, v.Chains["b..b..bb!"].Len(), "none of its blocks becomes final")
}

func TestShortForkOfAPublicPeerDisputesNothing(t *testing.T) {
	r := smallRule()
	r.PeersExpected = 1
	v := r.Judge(State{}, peer("......a").Headers, append(peers("......aaa!"), from(Public, "b!")...))
	require.EqualValues(t, 5, v.Height)
	require.Equal(t, 1, v.Chains["b!"].Len(), "it remains a source")
}

// The selection stands still, as if the winner brought no bodies.
func TestHeadersAloneCutNoNodeOffFromItsPeers(t *testing.T) {
	const sparse = "......bbbb!"
	for _, c := range []struct {
		winner, loser Origin
		needed        int
		later         int // blocks of the loser that may be fetched after PublicAfter
	}{
		{Public, Configured, 1, 4},
		{Chosen, Configured, 1, 4},
		{Public, Configured, 2, 2},
		{Configured, Configured, 1, 2},
	} {
		r := Rule{K: 2, Window: 6, Patience: time.Second, PublicAfter: 5 * time.Second, PeersExpected: 1, PeersMin: c.needed}
		all := append(from(c.winner, "aaa!"), from(c.loser, sparse)...)
		var s State
		for range r.PublicAfter / Tick {
			require.Equal(t, r.K, r.Judge(s, chain.Fragment{}, all).Chains[sparse].Len(), "%+v", c)
			s = r.Step(s, chain.Fragment{}, all)
		}
		require.Equal(t, c.later, r.Judge(s, chain.Fragment{}, all).Chains[sparse].Len(), "%+v", c)
	}
}

// Each newcomer shows the true headers, takes them back and falls silent.
func TestHeadersThatAreTakenBackEarnNoPatience(t *testing.T) {
	r := smallRule()
	honest := from(Public, strings.Repeat(".a", 60)+"!")[0]
	var s State
	var all []Peer
	for i := range 2 * r.Patience / Tick {
		all = []Peer{honest, {ID: fmt.Sprint(int(i)), Origin: Public}, {ID: fmt.Sprint(int(i + 1)), Origin: Public, Headers: honest.Headers}}
		s = r.Step(s, chain.Fragment{}, all)
	}
	require.Greater(t, int(r.Judge(s, chain.Fragment{}, all).Height), r.K)
}
