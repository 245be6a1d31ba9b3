package libp2p

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/guards"
	"github.com/synodkit/synod/p2p"
)

func TestDroppedPeerOfASharedHostIsAbsentOnceEachDisconnectIsExcused(t *testing.T) {
	onMock(t, SharedHost, func(t *testing.T, m *mockHost) {
		parked, a := guards.Of(m.net).Parked(), textID('a')
		states := func() string { return m.named(m.net.Connected) + "|" + m.named(parked.Absent) }
		m.connect("a")
		b := m.connect("b")
		m.net.Disconnect(textID('b'), 0)
		parked.Excuse(textID('b'))
		parked.Excuse(textID('b')) // is not saved up
		for range 2 {
			m.net.Disconnect(a, 0)
			m.net.Disconnect(cidOf('a'), 0)
			parked.Excuse(a)
			parked.Readmit(t.Context(), a)
			require.Equal(t, "|b", states())
			parked.Excuse(cidOf('a'))
			require.Equal(t, "|ba", states())
			m.refuses.Store(true)
			m.did(0)
			parked.Readmit(t.Context(), a)
			require.Empty(t, m.did(0), "a refused peer is not probed")
			m.refuses.Store(false)
			parked.Readmit(t.Context(), a)
			require.Equal(t, "open a, reset a 0", m.did(0))
			require.Equal(t, "a|b", states())
		}
		m.net.Disconnect(textID('b'), 0)
		require.Equal(t, "a|", states())
		second := m.connect("b2") // ends the effect of Disconnect on the first one too
		require.Equal(t, "ab|", states())
		second.end(0, true)
		require.Equal(t, "a|b", states())
		b.end(0, true)
		require.Equal(t, "a|", states())
	})
}

func TestRefusedPeerOfASharedHostIsAbsentWhileItsConnectionLasts(t *testing.T) {
	onMock(t, SharedHost, func(t *testing.T, m *mockHost) {
		m.refuses.Store(true)
		m.connect("a").arrive()
		closed := m.conn("b")
		closed.end(0, true)
		m.net.add(closed)
		require.Equal(t, "a", m.named(m.net.parked.Absent))
		m.refuses.Store(false)
		m.connect("l limited")
		m.did(0)
		m.net.parked.Readmit(context.Background(), textID('l'))
		require.Empty(t, m.did(0))
	})
}

func TestSilentPeerOfASharedHostStaysAbsent(t *testing.T) {
	onMock(t, SharedHost, func(t *testing.T, m *mockHost) {
		m.connect("a silent")
		require.Error(t, m.open('a').(p2p.Prober).Probe())
		m.net.parked.Readmit(t.Context(), textID('a'))
		require.Equal(t, "a", m.named(m.net.parked.Absent))
	})
}

func TestOnlyASharedHostTakesUpAKeptConnectionWithoutADial(t *testing.T) {
	for ownership, want := range map[Ownership]string{SharedHost: "open kept", ExclusiveHost: "open k2"} {
		onMock(t, ownership, func(t *testing.T, m *mockHost) {
			m.conn("kept old")
			require.NoError(t, m.connectTo(t.Context(), 'k', "k2 out")())
			m.did(0)
			m.open('k')
			require.Equal(t, want, m.did(0))
		})
	}
}
