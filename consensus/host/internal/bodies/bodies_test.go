package bodies

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host/internal/records"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/store"
)

func format() wire.Format { return wire.NewStandard(chain.Hash{}, "test", nil) }

// written is a Journal.
type written map[string][]byte

func (w written) Put(key, value []byte) { w[string(key)] = value }
func (w written) Delete(key []byte)     { delete(w, string(key)) }

// open starts a voting replica from what has been written.
func (w written) open(t *testing.T, layout Layout) *Set {
	space, batch := records.Space{Store: store.NewMemory(), Protocol: "test"}, new(store.Batch)
	for key, value := range w {
		batch.Put([]byte(key), value)
	}
	require.NoError(t, space.Commit(t.Context(), batch))
	s, err := Open(Config{Layout: layout, Format: format(), Space: space, Journal: w, Arrived: func() {}}, Base{Start: 1})
	require.NoError(t, err)
	s.BeginEpoch(true)
	return s
}

func child(parent *Body, payload string) *Body {
	return Encode(format(), wire.Body{Height: parent.Height + 1, Parent: parent.Hash, Payload: []byte(payload)})
}

func TestLocateFetchesAncestorsOneByOne(t *testing.T) {
	for layout, want := range map[Layout]Outlook{Sequence: Waits, Tree: Ready} {
		s, a := written{}.open(t, layout), child(new(Body), "a")
		b := child(a, "b")
		for _, missing := range []*Body{b, a} {
			s.Unmark()
			_, outlook := s.Locate(3, b.Hash)
			require.Equal(t, Waits, outlook)
			require.Equal(t, []chain.Hash{missing.Hash}, s.Missing())
			s.Add(missing)
		}
		pending, outlook := s.Locate(3, b.Hash)
		require.Equal(t, want, outlook)
		if want == Ready {
			require.Equal(t, []*Body{a, b}, pending)
		}
		_, outlook = s.Locate(4, b.Hash)
		require.Equal(t, RuledOut, outlook)
	}
}

func TestNoAncestorIsFetchedForAPositionTooFarAhead(t *testing.T) {
	for height, missing := range map[uint64]int{1 + pendingMax: 1, 2 + pendingMax: 0} {
		s := written{}.open(t, Tree)
		_, outlook := s.Locate(height, chain.Hash{1})
		require.Equal(t, Waits, outlook)
		require.Len(t, s.Missing(), missing)
	}
}

func TestValidBodiesLastUntilADecisionRulesThemOut(t *testing.T) {
	disk, a, rival := written{}, child(new(Body), "a"), child(new(Body), "rival")
	s, b := disk.open(t, Tree), child(a, "b")
	s.MarkValid([]*Body{a}, b)
	s.MarkValid(nil, rival)

	s = disk.open(t, Tree)
	s.Add(child(a, "nobody needs it"))
	require.Empty(t, s.Sweep())
	require.Equal(t, 3, s.Len())
	require.False(t, s.Get(a.Hash).Valid(), "an ancestor has had no verdict")
	s.MarkDecided(a)
	s.Advance(Base{Height: 1, Body: a.Hash, Start: 1})
	require.Equal(t, [][]byte{rival.Payload}, Payloads(s.Sweep()))
	require.Equal(t, map[chain.Hash][]byte{b.Hash: b.Raw}, s.TakeChanged())
	require.Nil(t, s.TakeChanged())
	require.NoError(t, s.Check())
	require.Len(t, s.Reset(Base{}), 1)
	require.Empty(t, disk)
}

func TestUnorderedBodyWaitsForItsVertex(t *testing.T) {
	s, named, unnamed := written{}.open(t, Unordered), Encode(format(), wire.Body{Token: 1}), Encode(format(), wire.Body{Token: 2})
	s.MarkValid(nil, named)
	s.MarkValid(nil, unnamed)
	s.MarkNamed(named)
	s.Advance(Base{Height: KeepHeights - 1})
	require.Equal(t, []*Body{named}, s.Sweep())
	s.Advance(Base{Height: KeepHeights})
	require.Equal(t, []*Body{unnamed}, s.Sweep())
}

func TestCheckFindsBrokenInvariants(t *testing.T) {
	for want, damage := range map[string]func(*Set){
		"not stored": func(s *Set) { s.Add(child(new(Body), "a")).valid = true },
		"not needed": func(s *Set) { s.missing = []chain.Hash{{1}} },
		"rooted":     func(s *Set) { s.Advance(Base{Height: 1, Body: chain.Hash{1}}) },
	} {
		s := written{}.open(t, Tree)
		damage(s)
		require.ErrorContains(t, s.Check(), want)
	}
}

func TestOnlyAnAuthorsLatestUnaskedBodiesAreKept(t *testing.T) {
	s, first := written{}.open(t, Tree), child(new(Body), "first")
	s.AddUnasked(first, 0, 2)
	junk := []*Body{child(first, "a"), child(first, "b"), child(first, "c")}
	for _, b := range junk {
		s.AddUnasked(b, 1, 2)
		s.AddUnasked(b, 1, 2) // a copy takes no place
	}
	s.Sweep()
	require.Equal(t, 3, s.Len())
	require.Nil(t, s.Get(junk[0].Hash))
	s.MarkDecided(first)
	s.Advance(Base{Height: 1, Body: first.Hash, Start: 1})
	s.Sweep()
	require.Equal(t, 2, s.Len(), "the others are of the next height")
}
