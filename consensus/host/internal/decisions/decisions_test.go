package decisions

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/bodies"
	"github.com/synodkit/synod/consensus/host/internal/records"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/store"
)

// decode reads a decision that consists of its height.
func decode(raw []byte) (*Decision, error) {
	return &Decision{Decision: wire.Decision{Height: uint64(raw[0])}, Raw: raw}, nil
}

func reopen(t *testing.T, st store.Store) (l *Log, unapplied *Decision) {
	space := records.Space{Store: st, Protocol: "test"}
	require.NoError(t, space.Commit(t.Context(), new(store.Batch)))
	tip, found, err := ReadTip(st, space.Key(records.Tip))
	require.NoError(t, err)
	if !found {
		members, err := consensus.NewSet(consensus.Member{ID: "a", Weight: 1})
		require.NoError(t, err)
		tip = FirstTip(chain.Hash{}, members)
	}
	l = New(Config{Reader: Reader{Space: space}, Decode: decode, Keep: 3, StoreDigests: true}, tip)
	unapplied, err = l.Load(t.Context(), Digests{}.Then(tip))
	require.NoError(t, err)
	require.NoError(t, l.Check())
	return l, unapplied
}

func decideUpTo(t *testing.T, l *Log, height uint64) {
	for l.Height() < height {
		d, _ := decode([]byte{byte(l.Height() + 1)})
		require.NoError(t, l.Append(t.Context(), d))
		require.NoError(t, l.Advance(t.Context(), d, l.Tip().After(d, nil, d.Raw, nil)))
		require.NoError(t, l.Check())
	}
}

func TestPruningWaitsForASnapshotAndForKeep(t *testing.T) {
	st := store.NewMemory()
	l, _ := reopen(t, st)
	for _, c := range []struct{ snapshot, height, first uint64 }{{0, 20, 1}, {5, 21, 6}, {21, 22, 20}} {
		l.AllowPruning(c.snapshot)
		decideUpTo(t, l, c.height)
		stored, _ := reopen(t, st)
		require.Equal(t, c.first, l.Range().First)
		require.Equal(t, c.first, stored.Range().First)
		require.Equal(t, l.Digests(), stored.Digests())
	}
	require.Len(t, l.Range().Recent, recentMax)
}

func TestRestartFindsAnUnappliedDecisionUnlessTheLogHasJumped(t *testing.T) {
	st := store.NewMemory()
	l, _ := reopen(t, st)
	decideUpTo(t, l, 2)
	third, _ := decode([]byte{3})
	require.NoError(t, l.Append(t.Context(), third))
	l, unapplied := reopen(t, st)
	third.Resumed = true
	require.Equal(t, third, unapplied)

	far, _ := decode([]byte{9})
	require.NoError(t, l.Jump(t.Context(), l.Tip().After(far, nil, nil, nil), far.Raw))
	l, unapplied = reopen(t, st)
	require.Nil(t, unapplied)
	require.Equal(t, Range{9, 9, []*Decision{far}}, l.Range())
	require.Len(t, l.Digests().List, 1)
}

func TestCheckFindsBrokenInvariants(t *testing.T) {
	for want, damage := range map[string]func(*Log){
		"the log holds":      func(l *Log) { l.held.Last++ },
		"holds 4 to 2":       func(l *Log) { l.held.First = 4 },
		"digest of height 2": func(l *Log) { l.digests, l.tip.State = Digests{}, chain.Hash{} },
		"in the place":       func(l *Log) { slices.Reverse(l.held.Recent) },
		"digest":             func(l *Log) { l.ExtendDigests([]chain.Hash{{1}}) },
	} {
		l, _ := reopen(t, store.NewMemory())
		decideUpTo(t, l, 2)
		damage(l)
		require.ErrorContains(t, l.Check(), want)
	}
}

// A body that no correct builder makes is refused at once, and causes no request.
func TestOnlyPossibleDigestsAreAwaited(t *testing.T) {
	for _, c := range []struct {
		tip  uint64
		lag  uint8
		want bool
	}{{20, 0, false}, {20, 1, false}, {20, 2, true}, {20, StateLagMax, true}, {20, StateLagMax + 1, false}, {2, 3, true}, {2, 4, false}} {
		known, b := Digests{c.tip, []chain.Hash{{1}}}, new(bodies.Body)
		b.Height, b.StateLag = c.tip+1, c.lag
		require.Equal(t, c.want, known.Lacks(b), "%+v", c)
	}
}

func TestDamagedDigestsAreRefused(t *testing.T) {
	tip := Tip{Height: 2, State: chain.Hash{2}}
	read := func(list ...[]byte) error {
		space, b := records.Space{Store: store.NewMemory()}, new(store.Batch)
		b.Put(space.Key(records.Digests), append(Digests{Height: 2}.encode(), slices.Concat(list...)...))
		require.NoError(t, space.Commit(t.Context(), b))
		_, err := readDigests(space, tip, Digests{})
		return err
	}
	other := make([]byte, len(tip.State))
	require.NoError(t, read(other, tip.State[:]))
	require.ErrorContains(t, read(other[1:], tip.State[:]), "corrupt")
	require.ErrorContains(t, read(tip.State[:], other), "corrupt")
}

// DecodeTip accepts only what chain.Marshal writes, which is what all releases have stored.
func TestTipIsDecodedAsItWasEncoded(t *testing.T) {
	for _, size := range []int{1, 23, 24, 300} { // the head of a list grows at 24 and at 256
		var members []consensus.Member
		accused := map[consensus.ID]bool{}
		for i := range size {
			id := consensus.ID(strings.Repeat("\xff", i%40) + strconv.Itoa(i))
			members = append(members, consensus.Member{ID: id, Weight: 1 << (i % 34)})
			if i%2 == 1 {
				accused[id] = true
			}
		}
		set, err := consensus.NewSet(members...)
		require.NoError(t, err)
		for _, strictSince := range []uint64{0, 5} {
			want := Tip{
				Cluster: chain.Hash{1}, Height: 1 << 40, Value: chain.Hash{2}, State: chain.Hash{3}, Epoch: 300, Start: 70_000,
				Rotation: set.Rotation().After(7), Accused: accused, StrictSince: strictSince,
			}
			got, err := DecodeTip(want.Encode())
			require.NoError(t, err)
			require.Equal(t, want, got)
		}
	}
}

func TestDamagedTipIsRefused(t *testing.T) {
	l, _ := reopen(t, store.NewMemory())
	valid := l.Tip().Encode()
	for name, damage := range map[string]func(*storedTip){
		"cluster": func(r *storedTip) { r.Cluster = append(r.Cluster, 0) },
		"value":   func(r *storedTip) { r.Value = append(r.Value, 0) },
		"state":   func(r *storedTip) { r.State = append(r.State, 0) },
		"weights": func(r *storedTip) { r.Weights = append(r.Weights, 1) },
		"leader":  func(r *storedTip) { r.Leader = 1 },
	} {
		record, _, err := decodeTipRecord(valid)
		require.NoError(t, err)
		damage(&record)
		raw, err := chain.Marshal(record)
		require.NoError(t, err)
		_, err = DecodeTip(raw)
		require.ErrorIs(t, err, wire.ErrMessage, name)
	}
}

type payloads map[uint64][]byte

func (p payloads) Payload(_ context.Context, height uint64) ([]byte, error) { return p[height], nil }

func TestDecisionIsMissingWithoutItsArchivedPayload(t *testing.T) {
	r, b := Reader{records.Space{Store: store.NewMemory()}, payloads{1: {}}}, new(store.Batch)
	b.Put(r.Space.Key(records.Proofs, 1), []byte("proof"))
	b.Put(r.Space.Key(records.Proofs, 2), []byte("proof"))
	require.NoError(t, r.Space.Commit(t.Context(), b))
	_, err := r.Read(t.Context(), 1)
	require.NoError(t, err, "an empty payload is one")
	_, err = r.Read(t.Context(), 2)
	require.ErrorIs(t, err, store.ErrNotFound)
}
