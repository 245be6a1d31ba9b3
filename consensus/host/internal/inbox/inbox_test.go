package inbox

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/stm"
)

func height(h uint64) gate.Position { return gate.Position{View: gate.View{Height: h}} }

func item(peer, raw string) Item {
	return Item{Input: Input{Peer: peer, Raw: []byte(raw)}, Fact: new(gate.Fact)}
}

func newBacklog() *Backlog {
	return &Backlog{Facts: NewEarly(2*earlyBytesMin, 2), Decisions: NewEarly(0, 1)}
}

func TestDueInputComesFirstAndEachPeerKeepsItsOrder(t *testing.T) {
	q, b := NewQueue("test", 2), newBacklog()
	arrivals, err := stm.Atomically(t.Context(), func(tx *stm.Tx) (Arrivals, error) {
		err := errors.Join(q.Put(tx, item("a", "3").Input), q.Put(tx, item("b", "5").Input), q.Put(tx, item("a", "4").Input))
		if q.Put(tx, item("a", "x").Input) == nil {
			err = errors.New("a full queue took more")
		}
		return q.Take(tx), err
	})
	require.NoError(t, err)
	b.Add(arrivals)
	b.Facts.Hold(height(2), item("a", "2"))
	b.Facts.Hold(height(1), item("a", "1"))
	b.Facts.Hold(height(3), item("b", "later"))
	b.ReleaseFacts(func(at gate.Position) bool { return at.Height < 3 })
	order := ""
	for _, in := range b.Take() {
		order += string(in.Raw)
	}
	require.Equal(t, "12345", order)
	require.Equal(t, earlyBytesMin, b.EarlyBytes())
	require.NoError(t, b.Check())
}

func TestEarlyInputStaysWithinItsBudgets(t *testing.T) {
	b := newBacklog()
	hold := func(peer, raw string) bool { return b.Facts.Hold(height(1), item(peer, raw)) }
	require.Equal(t, []bool{true, false, true, true}, []bool{hold("a", "1"), hold("a", "1"), hold("a", "2"), hold("b", "1")})
	b.DropOverflowed()
	require.False(t, hold("a", "3"), "too many bytes")
	require.False(t, hold("c", "1"), "too many peers")
	require.NoError(t, b.Check())
	b.DropOverflowed()
	require.True(t, hold("c", "1"))
}

func TestCheckFindsBrokenInvariants(t *testing.T) {
	for name, damage := range map[string]func(*Early){
		"a peer's bytes": func(e *Early) { e.peerBytes["a"]++ },
		"all bytes":      func(e *Early) { e.bytes++ },
		"too many peers": func(e *Early) { e.peersMax = 0 },
		"too many bytes": func(e *Early) { e.peerBytesMax = 1 },
	} {
		b := newBacklog()
		b.Facts.Hold(height(1), item("a", "1"))
		require.NoError(t, b.Check())
		damage(b.Facts)
		require.Error(t, b.Check(), name)
	}
}
