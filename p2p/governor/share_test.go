package governor

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

func shared(t *testing.T, share func(*stm.Tx, p2p.PeerID, int) []string, asker p2p.PeerID, most int) []string {
	addrs, err := stm.Query(t.Context(), func(tx *stm.Tx) []string { return share(tx, asker, most) })
	require.NoError(t, err)
	return addrs
}

func TestEachAskerGetsItsOwnLastingSample(t *testing.T) {
	var all []Peer
	for i := range 40 {
		id := p2p.PeerID(fmt.Sprint(i))
		all = append(all, Peer{ID: id, Addr: string(id), Source: id, Connected: i < 30})
	}
	node := func() *Governor {
		g, err := New(t.Context(), Config{Network: struct{ Network }{}, Ledger: struct{ Ledger }{}})
		require.NoError(t, err)
		g.book.Store(t.Context(), bookOf(all...))
		return g
	}
	g := node()
	whole := shared(t, g.Share, "0", 100)
	require.Len(t, whole, 29, "the connected ones, without the asker")
	require.NotContains(t, whole, "0")
	require.Equal(t, whole[:5], shared(t, g.Share, "0", 5))
	require.NotEqual(t, shared(t, g.Share, "a", 20), shared(t, g.Share, "b", 20))
	require.NotEqual(t, whole, shared(t, node().Share, "0", 100), "an asker could work the order out")
}

func TestFurtherAddressesAreSharedIfConfiguredOrThePeersOwn(t *testing.T) {
	b := book{}.withRoots(Config{Roots: []string{"1/root", "2/root", "3/root", "4/root", "5/root", "2/root"}})
	b = b.learn("self", "own", []string{"1/own", "2/own"}, 100).learn("self", "own", []string{"1/told", "2/told"}, 100)
	b = b.learn("self", "told", []string{"3/told", "4/told"}, 100)
	b, _ = b.meet([]p2p.PeerID{"root", "own", "told"}, moment{})
	g := &Governor{book: stm.NewVar(b)}
	first := []string{"1/root", "1/own", "3/told"}
	require.ElementsMatch(t, first, shared(t, g.ShareAll, "asker", 3))
	require.ElementsMatch(t, append(first, "2/root", "3/root", "4/root", "5/root", "2/own"), shared(t, g.ShareAll, "asker", 100))
}

func TestMalformedRootIsKept(t *testing.T) {
	b := book{}.withRoots(Config{Roots: []string{"bad/root"}, Rank: func([]string) []string { return nil }})
	require.Equal(t, "bad/root", b.peer("root").Addr)
}
