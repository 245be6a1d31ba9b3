package bootstrap

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func smallRule() Rule { return Rule{K: 2, Window: 6, Patience: time.Second, PeersMin: 1} }

// peer reads a chain with one character per slot: a letter is a block, a dot is none, and ? is a
// held header. A final ! makes the peer idle.
func peer(text string) Peer {
	p := Peer{ID: text}
	for i, c := range []byte(text) {
		tip := p.Headers.Tip()
		switch h := chain.NewHeader(chain.Fields{Slot: chain.Slot(i + 1), BlockNo: tip.BlockNo + 1, Prev: tip.Point.Hash}, []byte{c}); c {
		case '.':
		case '!':
			p.Idle = true
		case '?':
			p.Held = h
		default:
			p.Headers, _ = p.Headers.Append(h)
		}
	}
	return p
}

func peers(text string) (all []Peer) {
	for field := range strings.FieldsSeq(text) {
		all = append(all, peer(field))
	}
	return all
}

// The cases follow the conditions in genesis_design.md.
func TestJudge(t *testing.T) {
	for _, c := range []struct {
		name, selection, peers, kept string
		height                       chain.BlockNo
		caughtUp                     bool
	}{
		{"no peers", "aaa", "", "", 3, false},
		{"longer but sparser", "b..b", "aaa! b..b..bbbb!", "aaa!", 5, false},
		{"the window's last slot counts", "", "aaa..a! bbb...bb!", "aaa..a!", 6, false},
		{"equally dense", "", "aaa...a! bbb!", "aaa...a!", 6, false},
		{"may yet be denser", "", "aaa! b.b", "aaa! b.b", 2, false},
		{"too few slots left", "", "aaa! ...b", "aaa!", 5, false},
		{"held past the window", "", "aaa! b.....?", "aaa!", 5, false},
		{"held in the window", "", "aaa! b?", "aaa! b?", 2, false},
		{"short fork", "aa", "aa! b!", "aa! b!", 2, true},
		{"slow peer", "aaa", "a aaaaa!", "a aaaaa!", 3, false},
		{"peer that is behind", "aaa", "a! aaaaa!", "aaaaa!", 7, false},
		{"fork not yet reached", "", "aaaa! ab!", "aaaa! ab!", 3, false},
		{"peer that has yet to reach the final block", "aabb", "a aabbbb!", "aabbbb!", 4, false},
		{"two forks", "a", "aaaa! ab! c!", "aaaa!", 6, false},
		{"fork below the final block", "aaa", "aaa! bbbbbb!", "aaa!", 5, true},
	} {
		v := smallRule().Judge(State{}, peer(c.selection).Headers.Trim(2), peers(c.peers))
		for _, p := range v.losers {
			delete(v.Chains, p.ID)
		}
		require.Equal(t, c.kept, strings.Join(slices.Sorted(maps.Keys(v.Chains)), " "), c.name)
		require.Equal(t, c.height, v.Height, c.name)
		require.Equal(t, c.caughtUp, v.CaughtUp, c.name)
		for id, headers := range v.Chains {
			require.Equal(t, min(c.height, peer(id).height()), headers.Tip().BlockNo, c.name)
		}
	}
}

func TestForgeHeight(t *testing.T) {
	for _, c := range []struct {
		name, selection, peers string
		height                 chain.BlockNo
	}{
		{"no peers", "", "", 1},
		{"no dispute", "aa", "aa!", 4},
		{"peer at the final block", "aa", "aa! !", 3},
		{"the same, with an empty window", "......aa", "......aa! !", 3},
		{"sparser rival", "aa", "aa! b......bb!", 3},
		{"rival that may yet be denser", "aa", "aa! b", 2},
		{"equal rival", "aa", "aa! bb!", 2},
		{"denser rival", "......aa", "......aa! b!", 2},
		{"nobody shares the selection", "aa", "b! c!", 2},
	} {
		require.Equal(t, c.height, smallRule().Judge(State{}, peer(c.selection).Headers, peers(c.peers)).ForgeHeight, c.name)
	}
}

// After TestGenesisVsPraosScenario of blinklabs-io/gouroboros: 5% of the slots beat a longer chain with 3%.
func TestDensityAtCardanosSize(t *testing.T) {
	r := Rule{K: 2160, Window: 129_600, Patience: time.Second}
	all := []Peer{peer(strings.Repeat("a"+strings.Repeat(".", 19), 5000)), peer(strings.Repeat("b"+strings.Repeat(".", 32), 6000))}
	require.EqualValues(t, 5000+r.K, r.Judge(State{}, chain.Fragment{}, all).Height)
}

func (r Rule) steps(s State, ticks int, all []Peer) State {
	for range ticks {
		s = r.Step(s, chain.Fragment{}, all)
	}
	return s
}

func TestPatience(t *testing.T) {
	r, all := smallRule(), peers("aaa! b")
	height := func(s State) int { return int(r.Judge(s, chain.Fragment{}, all).Height) }
	require.Equal(t, 2, height(r.steps(State{}, 10, all)))
	spent := r.steps(State{}, 11, all)
	require.Equal(t, 5, height(spent))
	require.Equal(t, 5, height(r.steps(spent, 50, nil)), "after reconnecting")
	require.Empty(t, r.steps(spent, int(forgetAfter/Tick), nil).buckets)
	require.False(t, r.Judge(spent, all[1].Headers, all[1:]).CaughtUp, "by a timeout alone")

	for id, b := range r.steps(State{}, 20, peers("a! a? "+strings.Repeat("a", r.Ahead()))).buckets {
		require.Zero(t, b.spent, id)
	}
	for perTick, want := range map[int]time.Duration{1: r.Patience, 5: 0} {
		var s State
		for i := range 13 {
			s = r.steps(s, 1, []Peer{{Headers: peer(strings.Repeat("a", (i+1)*perTick)).Headers}})
		}
		require.Equal(t, want, s.buckets[""].spent)
	}
}

func TestFirstPeerDoesNotDecideAlone(t *testing.T) {
	r, all := smallRule(), peers("bbbb!")
	r.PeersExpected = 2
	height := func(ticks int) int {
		return int(r.Judge(r.steps(r.steps(State{}, 50, nil), ticks, all), chain.Fragment{}, all).Height)
	}
	require.Equal(t, 2, height(9))
	require.Equal(t, 6, height(10))
	r.PeersMin = 2
	require.Equal(t, 2, height(100))
}
