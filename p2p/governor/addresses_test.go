package governor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// attempts returns the addresses that are dialled while every dial fails, six at most.
func attempts(b book, id p2p.PeerID) string {
	var addrs []string
	for p, known := b.peers.Get(id); known && len(addrs) < 6; p, known = b.peers.Get(id) {
		addrs = append(addrs, p.Addr)
		b = b.dialled(id, false, moment{})
	}
	return strings.Join(addrs, " ")
}

func TestRootAddressesAreTriedInTurn(t *testing.T) {
	b := book{}.withRoots(Config{
		Roots: []string{"1/p", "2/P", "1/P", "3/p"},
		Rank:  func(addrs []string) []string { return []string{strings.ToLower(addrs[0])} },
	})
	require.Equal(t, 1, b.peers.Len())
	require.Equal(t, "1/p 2/p 3/p 1/p 2/p 3/p", attempts(b, "p"))
}

func TestLearnedAddressesAreBounded(t *testing.T) {
	b := book{}.learn("self", "friend", []string{"0/p"}, 100).learn("self", "other", []string{"false/p"}, 100)
	for i := range 100 {
		b = b.learn("self", "friend", []string{fmt.Sprint(i, "/p")}, 100)
	}
	require.Equal(t, "0/p 1/p 2/p 3/p 0/p", attempts(b, "p"))
}

func TestPeerReplacesItsFailedAddresses(t *testing.T) {
	b := book{}.learn("self", "p", []string{"1/p", "2/p"}, 100).dialled("p", false, moment{})
	b = b.learn("self", "p", []string{"3/p", "4/p"}, 100)
	require.Equal(t, "3/p 4/p 3/p 4/p", attempts(b, "p"))
}

func TestHearsayIsSharedOnlyAfterADial(t *testing.T) {
	sharedOnceConnected := func(b book) []string {
		b, _ = b.meet([]p2p.PeerID{"p"}, moment{})
		g := &Governor{book: stm.NewVar(b)}
		addrs, err := stm.Query(t.Context(), func(tx *stm.Tx) []string { return g.ShareAll(tx, "asker", 10) })
		require.NoError(t, err)
		return addrs
	}
	heard := book{}.learn("self", "other", []string{"hearsay/p", "more/p"}, 100)
	require.Empty(t, sharedOnceConnected(heard))
	require.Equal(t, []string{"own/p"}, sharedOnceConnected(heard.learn("self", "p", []string{"own/p"}, 100)))

	recalled := book{}.learn("self", "", []string{"saved/p"}, 100)
	require.Equal(t, []string{"saved/p"}, sharedOnceConnected(recalled))
	require.Equal(t, []string{"own/p"}, sharedOnceConnected(recalled.learn("self", "p", []string{"own/p"}, 100)))

	dialling := heard.start([]Action{{Do: Dial, Peer: "p"}}, moment{}, 0)
	require.Empty(t, sharedOnceConnected(dialling))
	require.Equal(t, []string{"hearsay/p"}, sharedOnceConnected(dialling.dialled("p", true, moment{})))
}
