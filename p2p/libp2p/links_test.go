package libp2p

import (
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// Peer 'a' has a smaller ID than the host, and 'z' a greater one.
func TestWhichOfAPeersConnectionsStays(t *testing.T) {
	for _, c := range []struct{ conns, want, stays string }{
		{"z1 out; z2", "close z2 1004, open z1, reset z1 0", "z1"},
		{"z1 out rude; z2", "close z2 1004, open z1, reset z1 0", "z1"},
		{"z1 out silent; z2", "close z1 0, open z1, reset z1 0", "z2"},
		{"z1 out silent; z2; z3", "close z1 0, close z2 1004, open z1, reset z1 0", "z3"},
		{"z1; z2 out", "close z1 1004", "z2"},
		{"a1 out; a2", "close a1 1004", "a2"},
		{"z1 out old; z2", "close z1 1004", "z2"},
		{"z1; z2 old", "close z2 1004", "z1"},
		{"z1 relayed; z2 old", "close z1 1004", "z2"},
		{"z1 old; z2 relayed", "close z2 1004, open z1, reset z1 0", "z1"},
		{"z1; z2 limited", "", "z1"},
	} {
		onMock(t, ExclusiveHost, func(t *testing.T, m *mockHost) {
			for line := range strings.SplitSeq(c.conns, ";") {
				m.connect(line)
				time.Sleep(time.Millisecond)
			}
			require.Equal(t, c.want, m.did(AnswerMax), c.conns)
			m.open(c.stays[0])
			require.Equal(t, "open "+c.stays, m.did(0), c.conns)
		})
	}
}

func TestStreamsOfALoserEndAsSupplanted(t *testing.T) {
	onMock(t, ExclusiveHost, func(t *testing.T, m *mockHost) {
		m.connect("z1")
		first := m.open('z')
		m.connect("z2 out deaf")
		require.Equal(t, &GoneError{Code: p2p.CodeSupplanted}, m.gone(first))
		third := m.net.add(m.conn("z3"))
		winner := m.net.table.Load(t.Context())[textID('z')][0]
		require.Equal(t, []*link{third}, winner.condemned(nil), "as if the probe were answered")
		require.Equal(t, &GoneError{Code: p2p.CodeSupplanted}, third.gone.Load(t.Context()))
		m.connect("z4")
		require.NoError(t, do(func(tx *stm.Tx) { winner.lose(tx, new(GoneError)) }))
		require.Empty(t, winner.condemned(nil), "the answer of a lost connection counts for nothing")
	})
}

func TestLinkKeepsTheFirstReasonForItsEnd(t *testing.T) {
	onMock(t, ExclusiveHost, func(t *testing.T, m *mockHost) {
		l := m.net.add(m.conn("z1"))
		first := &GoneError{Code: p2p.CodeSupplanted}
		require.NoError(t, do(func(tx *stm.Tx) { l.lose(tx, first) }))
		require.NoError(t, do(func(tx *stm.Tx) { l.lose(tx, new(GoneError)) }))
		require.Same(t, first, l.gone.Load(t.Context()))
	})
}

func TestConnectionThatIsBeingClosedBeatsNoOther(t *testing.T) {
	onMock(t, ExclusiveHost, func(t *testing.T, m *mockHost) {
		m.connect("a1 stalled")
		m.open('a').Reset(0)
		m.did(0)
		before := m.net.table.Load(t.Context())
		m.net.Disconnect(textID('a'), 0)
		m.connect("a2 old")
		require.Equal(t, "a", m.named(m.net.Connected))
		require.Len(t, before[textID('a')], 1, "a table is a value")
	})
}

func TestProbeThatCannotBeSentClosesNoRival(t *testing.T) {
	onMock(t, ExclusiveHost, func(t *testing.T, m *mockHost) {
		m.connect("z1 out full")
		m.connect("z2")
		require.Empty(t, m.did(time.Minute))
	})
}

func TestSharedHostPrefersTheNewestDirectConnection(t *testing.T) {
	for _, c := range []struct{ first, second, want, preferred string }{
		{"z1 old", "z2", "open z1, reset z1 0", "z2"},
		{"z1", "z2 old", "open z1, reset z1 0", "z1"},
		{"z1 out", "z2", "open z1, reset z1 0", "z1"},
		{"z1 old", "z2 relayed", "open z1, reset z1 0", "z1"},
		{"z1 old relayed", "z2 relayed", "open z1, reset z1 0", "z2"},
		{"z1 relayed", "z2 old", "reset z1 1005", "z2"},
		{"z1 silent", "z2 old", "open z1, reset z1 0, reset z1 1007", "z2"},
	} {
		onMock(t, SharedHost, func(t *testing.T, m *mockHost) {
			m.connect(c.first).arrive()
			m.connect(c.second)
			require.Equal(t, c.want, m.did(AnswerMax), c)
			require.Equal(t, !strings.Contains(c.want, "100"), m.net.Queued(t.Context()) == 1, "an ended stream leaves the queue")
			require.Equal(t, strings.Contains(c.first, "silent"), len(m.net.Conns(t.Context(), textID('z'))) == 1, "only a silent one loses its link")
			m.open('z')
			require.Equal(t, "open "+c.preferred, m.did(0), c)
		})
	}
}

func TestSharedHostProbesOnlyConnectionsInUseAndOnceAtATime(t *testing.T) {
	onMock(t, SharedHost, func(t *testing.T, m *mockHost) {
		m.connect("z1")
		m.connect("z2 silent").arrive()
		m.connect("z3")
		m.connect("z4")
		require.Equal(t, "open z2", m.did(0))
	})
}

func TestProbesShareOneQuestionAndEndWithTheirStream(t *testing.T) {
	onMock(t, ExclusiveHost, func(t *testing.T, m *mockHost) {
		m.connect("a")
		answered := m.open('a').(p2p.Prober)
		for range 2 {
			m.did(0)
			require.NoError(t, answered.Probe())
			require.Equal(t, "open a, reset a 0", m.did(0))
		}
		m.connect("b silent")
		first, second := m.open('b'), m.open('b')
		m.did(0)
		cut, whole := begin(first.(p2p.Prober).Probe), begin(second.(p2p.Prober).Probe)
		first.Reset(7)
		require.Equal(t, &p2p.ResetError{Code: 7}, <-cut)
		require.Equal(t, "open b, reset b 7", m.did(3*time.Second-1))
		require.Empty(t, whole)
		m.did(1)
		require.Len(t, whole, 1)
		require.ErrorIs(t, <-whole, errNoAnswer)
		require.Equal(t, "a", m.named(m.net.Connected))
	})
}

func TestEndOfTheNetworkLeavesAProbedConnectionOpen(t *testing.T) {
	onMock(t, ExclusiveHost, func(t *testing.T, m *mockHost) {
		m.connect("a silent")
		m.connect("b")
		probed, other := m.open('a').(p2p.Prober), m.open('b').(p2p.Prober)
		probe := begin(probed.Probe)
		m.did(0)
		m.stop()
		require.Error(t, <-probe)
		require.Error(t, other.Probe())
		require.Equal(t, "reset a 0, reset a 1007, reset b 1007", m.did(time.Minute))
		require.Empty(t, m.handlers)
		require.Equal(t, network.GlobalNoopNotifiee, m.notifiee())
		m.conn("c").arrive()
		require.Equal(t, "reset c 1007", m.did(0))
		require.NotContains(t, m.named(m.net.Connected), "c")
	})
}

func TestStalledConnectionIsClosedASecondAfterTheEndUnlessShared(t *testing.T) {
	for ownership, want := range map[Ownership]string{ExclusiveHost: "close a 0, reset a 1007", SharedHost: ""} {
		onMock(t, ownership, func(t *testing.T, m *mockHost) {
			m.connect("a stalled").arrive()
			m.connect("b").arrive()
			m.did(0)
			go m.stop()
			require.Equal(t, "reset b 1007", m.did(time.Second-1))
			require.Equal(t, want, m.did(1))
			require.Zero(t, m.net.Queued(t.Context()))
			time.Sleep(time.Minute)
		})
	}
}

func TestDisconnectClosesOnceAndBeforeOtherJobs(t *testing.T) {
	onMock(t, ExclusiveHost, func(t *testing.T, m *mockHost) {
		m.connect("a stalled")
		first, second := m.open('a'), m.open('a')
		first.Reset(7)
		m.did(0)
		m.net.Disconnect(textID('a'), p2p.CodeViolation)
		m.net.Disconnect(textID('a'), p2p.CodeShutdown)
		require.Empty(t, m.named(m.net.Connected))
		_, err := second.Write([]byte("x"))
		require.Equal(t, &GoneError{Code: p2p.CodeViolation}, err)
		connect := begin(m.connectTo(t.Context(), 'a', "a2 out"))
		require.Empty(t, connect, "it waits while the old connection is being closed")
		require.Equal(t, "close a 1003, reset a 1004, reset a 7", m.did(time.Minute))
		require.NoError(t, <-connect)
	})
}

func TestLostConnectionTellsThePeersCode(t *testing.T) {
	onMock(t, SharedHost, func(t *testing.T, m *mockHost) {
		c := m.connect("a")
		s := m.open('a')
		c.end(0x1003, true)
		require.ErrorContains(t, m.gone(s), "closed by the peer: "+p2p.CodeViolation.String())
		require.Empty(t, m.net.table.Load(t.Context()))
		require.Empty(t, m.net.parked.conns.Load(t.Context()))
	})
}

func TestInboundStreamIsResetWithTheReason(t *testing.T) {
	onMock(t, ExclusiveHost, func(t *testing.T, m *mockHost) {
		m.connect("l limited").arrive()
		require.Equal(t, "reset l 1002", m.did(0))
		m.net.Retain(textIDs("no"), textIDs("b"))
		for _, name := range []string{"a", "b", "n", "o"} { // the limits are 2 for each peer, 3 for public ones and 6 in all
			c := m.connect(name)
			for range 3 {
				c.arrive()
			}
		}
		require.Equal(t, "reset a 1002, reset b 1002, reset b 1002, reset n 1002, reset o 1002, reset o 1002", m.did(0))
		dropped := stm.Peek(t.Context(), m.net.Dropped)
		require.EqualValues(t, 6, dropped)
		m.net.Disconnect(textID('b'), 0)
		m.did(0)
		for _, want := range textIDs("aanno") {
			in, err := m.net.Accept(t.Context())
			require.NoError(t, err)
			require.Equal(t, want, in.Peer)
		}
		m.refuses.Store(true)
		m.connect("r")
		require.Equal(t, "close r 1007", m.did(0))
	})
}

func TestOpenWaitsWhileEightStreamsAreUnfreed(t *testing.T) {
	onMock(t, ExclusiveHost, func(t *testing.T, m *mockHost) {
		m.connect("a stalled")
		began := time.Now()
		for range 9 { // the first is being freed
			m.open('a').Reset(0)
			m.did(0)
		}
		require.Zero(t, time.Since(began))
		m.open('a')
		require.Equal(t, time.Minute, time.Since(began))
	})
}
