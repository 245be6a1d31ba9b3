package journal

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/consensus/host/internal/records"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func TestFactsAreWrittenWithTheNextBatchOfTheRules(t *testing.T) {
	ctx, space := t.Context(), records.Space{Store: store.NewMemory(), Protocol: "test"}
	fact := func(raw string) *gate.Fact { return &gate.Fact{Signed: gate.Signed{Raw: []byte(raw)}} }
	restart := func(want string) *Journal {
		j, err := Open(space, wire.NewStandard(chain.Hash{}, "test", nil))
		require.NoError(t, err)
		replayed := ""
		require.NoError(t, j.Replay(func(e wire.Entry) (facts []*gate.Fact, _ error) {
			for _, raw := range e.Facts {
				replayed, facts = replayed+string(raw), append(facts, fact(string(raw)))
			}
			return facts, nil
		}))
		require.Equal(t, want, replayed)
		require.NoError(t, j.Check())
		return j
	}
	j := restart("")
	publish := func() {
		require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error { j.Publish(tx); return nil }))
		j.Published()
		require.NoError(t, j.Tidy(ctx, true))
	}
	j.Record(1, []*gate.Fact{fact("a"), fact("b")})
	j.Record(1, []*gate.Fact{fact("c")})
	publish()
	restart("")
	require.NoError(t, records.Space{Store: j.Store()}.Commit(ctx, new(store.Batch)))

	j = restart("abc")
	j.Forget(func(f *gate.Fact) bool { return string(f.Signed.Raw) != "b" })
	j.Record(1, []*gate.Fact{fact("d")})
	publish()
	require.NoError(t, j.Flush(ctx))
	restart("abd")

	j.next--
	require.Error(t, j.Check())
}

func TestLazyOperationsKeepTheirOrderAcrossBatches(t *testing.T) {
	s, large := newLazyStore(store.NewMemory()), make([]byte, store.BatchBytesMax/2)
	require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) error {
		s.add(tx, []store.Op{{Key: []byte("a"), Value: large}, {Key: []byte("b"), Value: large}})
		s.add(tx, []store.Op{{Key: []byte("a"), Delete: true}, {Key: []byte("c"), Delete: true}})
		return nil
	}))
	b := new(store.Batch)
	b.PutShared([]byte("c"), large)
	require.NoError(t, records.Space{Store: s}.Commit(t.Context(), b))
	keys := ""
	for e, err := range s.Scan(nil, nil) {
		require.NoError(t, err)
		keys += string(e.Key)
	}
	require.Equal(t, "bc", keys)
}
