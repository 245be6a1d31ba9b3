package governor

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
)

// described returns a peer for each word, named by its position, the best first. The letters are: has
// an address, root, connected, dialled, followed, banned, and waits before the next dial or question.
func described(words string) (all []Peer) {
	for i, word := range strings.Fields(words) {
		has := func(letter rune) bool { return strings.ContainsRune(word, letter) }
		p := Peer{
			ID: p2p.PeerID(fmt.Sprint(i)), Score: float64(-i),
			Root: has('r'), Connected: has('c'), Dialled: has('d'), Active: has('f'), Refused: has('b'),
		}
		if has('a') {
			p.Addr = string(p.ID)
		}
		if has('w') {
			p.DialAt = start.Add(time.Duration(i+1) * time.Second)
			p.AskAt = p.DialAt
		}
		all = append(all, p)
	}
	slices.Reverse(all)
	return all
}

func TestDecideKeepsEachTarget(t *testing.T) {
	const notDue = time.Hour // as Churn; with 0 a churn is due
	for _, c := range []struct {
		name        string
		targets     Targets
		peers, want string
	}{
		{"roots are dialled first, and beside the target", Targets{0, 1, 0, notDue}, "a a ar ard", "[{dial 2} {dial 0}]"},
		{"a guest is neither dialled nor counted", Targets{0, 1, 0, notDue}, "acf - a", "[{dial 2}]"},
		{"a root is no guest", Targets{0, 0, 4, 0}, "rcf rc c c c", "[{activate 1} {activate 2} {activate 3}]"},
		{"our own peer is no guest", Targets{0, 0, 3, 0}, "cd c c", "[{activate 0} {activate 1} {activate 2}]"},
		{"guests get half the places", Targets{0, 0, 4, 0}, "c c c cd", "[{activate 0} {activate 1} {activate 3}]"},
		{"a late root displaces one, the worst", Targets{0, 0, 2, 0}, "cdf cdf cd rc", "[{activate 3} {rest 1}]"},
		{"roots are followed beyond the target", Targets{0, 0, 1, 0}, "rcf rcf", "[]"},
		{"roots and our own peers are asked", Targets{9, 0, 0, 0}, "rcf cdf cf cdfb cdfw d", "[{ask 0} {ask 1}]"},
		{"enough addresses are known", Targets{2, 0, 0, 0}, "acdf a", "[]"},
		{"a peer without an address is not known", Targets{2, 0, 0, 0}, "acdf cf", "[{ask 0}]"},

		{"a fixed list has no churn", Targets{0, 0, 1, 0}, "cf c", "[]"},
		{"churn waits for its time", Targets{0, 1, 1, notDue}, "cdf cd a", "[]"},
		{"churn waits for other deeds", Targets{0, 1, 0, 0}, "cd a", "[{activate 0}]"},
		{"churn replaces the worst", Targets{0, 2, 2, 0}, "cdf cdf d cdb c cd cd", "[{rest 1} {activate 5}]"},
		{"a guest may replace a guest", Targets{0, 1, 1, 0}, "cf c", "[{rest 0} {activate 1}]"},
		{"churn drops no root", Targets{0, 1, 1, 0}, "rcdf d c a", "[]"},
		{"churn rests no root", Targets{0, 1, 1, 0}, "rcdf cd", "[]"},
		{"churn drops our own worst", Targets{0, 2, 0, 0}, "cdf cdf cf d a", "[{drop 1}]"},
		{"churn needs somebody to dial", Targets{0, 1, 0, 0}, "cdf ad acf - ab aw", "[]"},
	} {
		peers := described(c.peers)
		todo, _ := c.targets.Decide(View{Now: start, Churned: start, Peers: peers})
		require.Equal(t, c.want, fmt.Sprint(todo), c.name)
		require.Equal(t, described(c.peers), peers, "the caller's slice has changed")
	}
}

func TestDecideWakesAtTheEarliestPause(t *testing.T) {
	_, wake := Targets{Established: 2, Churn: time.Hour}.Decide(View{Now: start, Churned: start, Peers: described("aw aw arw")})
	require.Equal(t, start.Add(time.Second), wake)
}

func TestDiceDecideBetweenEquals(t *testing.T) {
	chosen := map[p2p.PeerID]bool{}
	for dice := range uint64(20) {
		todo, _ := Targets{Established: 1}.Decide(View{Dice: dice, Peers: []Peer{{ID: "a", Addr: "a"}, {ID: "b", Addr: "b"}}})
		chosen[todo[0].Peer] = true
	}
	require.Len(t, chosen, 2)
}
