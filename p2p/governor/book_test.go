package governor

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
)

// after is a moment without chance, at which pauses go from one second to a minute, less a half.
func after(d time.Duration) moment {
	return moment{now: start.Add(d), retry: pauses{time.Second, time.Minute}}
}

func bookOf(all ...Peer) (b book) {
	for _, p := range all {
		b.peers = b.peers.Set(p.ID, p)
	}
	return b
}

func (b book) peer(id p2p.PeerID) Peer {
	p, _ := b.peers.Get(id)
	return p
}

func TestOnlyALastingConnectionMakesUpForFailures(t *testing.T) {
	for lasted, pause := range map[time.Duration]time.Duration{time.Minute: 4 * time.Second, time.Minute + 1: time.Second / 2} {
		b := bookOf(Peer{ID: "p", Addr: "p", Failed: 3, Dialled: true})
		b, _ = b.meet([]p2p.PeerID{"p"}, after(0))
		b, changed := b.meet([]p2p.PeerID{"p"}, after(time.Second))
		require.False(t, changed)
		b, changed = b.meet(nil, after(lasted))
		require.True(t, changed)
		require.False(t, b.peer("p").Connected || b.peer("p").Dialled)
		require.Equal(t, start.Add(lasted+pause), b.peer("p").DialAt)
	}
}

func TestConnectionThatIsNeverSeenCountsAsAFailure(t *testing.T) {
	b := bookOf(Peer{ID: "p", Addr: "p", Failed: 3}).start([]Action{{Dial, "p"}}, after(0), 0)
	b, _ = b.meet(nil, after(0))
	require.Equal(t, 3, b.peer("p").Failed, "the dial is under way")
	b, _ = b.dialled("p", true, after(0)).meet(nil, after(0))
	require.Equal(t, 4, b.peer("p").Failed)
	require.False(t, b.peer("p").Dialled)
}

func TestDialOutlivesAnInboundConnection(t *testing.T) {
	b := bookOf(Peer{ID: "p", Addr: "p"}).start([]Action{{Dial, "p"}}, after(0), 0)
	b, _ = b.meet([]p2p.PeerID{"p"}, after(0))
	b, _ = b.meet(nil, after(0))
	require.True(t, b.peer("p").Dialled, "it would be dialled twice at once")
	require.False(t, b.dialled("p", false, after(0)).peer("p").Dialled)
	require.Zero(t, book{}.dialled("p", true, after(0)).peers.Len(), "a forgotten peer stays forgotten")
}

func TestChurnKeepsADroppedPeerAwayForAPeriod(t *testing.T) {
	b := bookOf(Peer{ID: "p", Addr: "p", Connected: true, Dialled: true, Active: true})
	rested := b.start([]Action{{Rest, "p"}}, after(time.Second), time.Hour)
	require.False(t, rested.peer("p").Active)
	require.Equal(t, start.Add(time.Second), rested.churned)
	dropped, _ := b.start([]Action{{Drop, "p"}}, after(0), time.Hour).meet(nil, after(0))
	require.Equal(t, start.Add(time.Hour), dropped.peer("p").DialAt)
}

func TestNewAddressDisplacesOnlyTheIdlePeerThatFailedMost(t *testing.T) {
	b := bookOf(
		Peer{ID: "root", Addr: "root", Root: true, Failed: 9},
		Peer{ID: "connected", Addr: "connected", Connected: true, Failed: 4},
		Peer{ID: "dialled", Addr: "dialled", Dialled: true, Failed: 4},
		Peer{ID: "guest", Connected: true}, // has no address, and so takes no room
		Peer{ID: "1", Addr: "1", Failed: 1}, Peer{ID: "2", Addr: "2", Failed: 2}, Peer{ID: "3", Addr: "3", Failed: 3},
	)
	b = b.learn("self", "friend", []string{"fits"}, 7)
	require.Equal(t, 8, b.peers.Len())
	for _, id := range []p2p.PeerID{"3", "2", "1"} {
		require.NotZero(t, b.peer(id))
		b = b.learn("self", "for "+id, []string{"new " + string(id)}, 7)
		require.Zero(t, b.peer(id))
	}
	require.Zero(t, b.learn("self", "late", []string{"last"}, 7).peer("last"))
	require.Equal(t, 8, b.peers.Len())
}

func TestWhoMayChangeAnAddress(t *testing.T) {
	working, failing := Peer{ID: "p", Addr: "old/p", Source: "friend"}, Peer{ID: "p", Addr: "old/p", Source: "friend", Failed: 1}
	for _, c := range []struct {
		known  Peer
		source p2p.PeerID
		want   string
	}{
		{working, "p", "[old/p  new/p]"},
		{working, "friend", "[old/p  new/p]"},
		{working, "other", "[old/p ]"},
		{failing, "p", "[new/p ]"},
		{failing, "friend", "[old/p  new/p]"},
		{failing, "other", "[old/p ]"},
		{Peer{ID: "p", Addr: "old/p", Root: true, Failed: 1}, "p", "[old/p ]"},
	} {
		b := bookOf(c.known).learn("self", c.source, []string{"new/p", "new/p", "nobody/", "self"}, 100)
		require.Equal(t, c.want, fmt.Sprint([]string{b.peer("p").Addr, b.peer("p").alternates}), "%+v", c)
		require.Equal(t, 1, b.peers.Len())
	}
}

func TestRootsAndGuestsUseUpNobodysQuota(t *testing.T) {
	b := bookOf(Peer{ID: "root", Addr: "root", Root: true}, Peer{ID: "guest", Connected: true})
	require.NotZero(t, b.learn("self", "", []string{"saved"}, 3).peer("saved"), "a quota is at least one")
	b = b.learn("self", "a", []string{"a"}, 4).learn("self", "friend", []string{"b"}, 4)
	require.NotZero(t, b.peer("b"))
}
