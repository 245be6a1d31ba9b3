package store_test

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/store"
)

func storeOf(t testing.TB, entries map[string]string) store.Store {
	st := store.NewMemory()
	for k, v := range entries {
		b := new(store.Batch)
		b.Put([]byte(k), []byte(v))
		_, err := st.Apply(t.Context(), b, store.Durable)
		require.NoError(t, err)
	}
	return st
}

func checkpointOf(t testing.TB, st store.Store) []byte {
	var out bytes.Buffer
	_, err := store.WriteCheckpoint(t.Context(), &out, st)
	require.NoError(t, err)
	return out.Bytes()
}

func TestRestoreKeepsEveryEntryAndMarksTheStore(t *testing.T) {
	want := map[string]string{"a": "", "\xff": "last", "b": strings.Repeat("x", store.BatchBytesMax-17)}
	st := store.NewMemory()
	_, err := store.Restore(t.Context(), st, bytes.NewReader(checkpointOf(t, storeOf(t, map[string]string{"earlier": "1"}))))
	require.NoError(t, err)
	sum, err := store.Restore(t.Context(), st, bytes.NewReader(checkpointOf(t, storeOf(t, want))))
	require.NoError(t, err)
	require.Equal(t, store.Summary{Entries: 3, Bytes: store.BatchBytesMax - 10}, sum)
	require.ErrorIs(t, store.CheckRestored(st), store.ErrRestored)

	require.NoError(t, store.AcceptRestored(t.Context(), st))
	_, err = store.Restore(t.Context(), st, bytes.NewReader(checkpointOf(t, store.NewMemory())))
	require.ErrorIs(t, err, store.ErrNotEmpty)
	got := map[string]string{}
	for e, err := range st.Scan(nil, nil) {
		require.NoError(t, err)
		got[string(e.Key)] = string(e.Value)
	}
	require.Equal(t, want, got)
}

func TestCheckpointBytes(t *testing.T) {
	raw := checkpointOf(t, storeOf(t, map[string]string{"k": "vv"}))
	require.Equal(t, "synod checkpoint 1\n\x00\x00\x00\x01\x00\x00\x00\x02kvv"+strings.Repeat("\x00", 8), string(raw[:len(raw)-32]))
}

func TestDamagedCheckpointIsNeverUsable(t *testing.T) {
	raw := checkpointOf(t, storeOf(t, map[string]string{"a": "1", "b": "22"}))
	damaged := [][]byte{append(bytes.Clone(raw), 0)}
	for i := range raw {
		flipped := bytes.Clone(raw)
		flipped[i] ^= 4
		damaged = append(damaged, flipped, raw[:i])
	}
	for _, d := range damaged {
		st := store.NewMemory()
		_, err := store.Restore(t.Context(), st, bytes.NewReader(d))
		require.True(t, errors.Is(err, store.ErrCheckpointCorrupt) || errors.Is(err, store.ErrCheckpointFormat), "%q: %v", d, err)
		require.ErrorIs(t, store.AcceptRestored(t.Context(), st), store.ErrRestoreIncomplete)
		_, err = store.WriteCheckpoint(t.Context(), io.Discard, st)
		require.ErrorIs(t, err, store.ErrRestoreIncomplete)
	}
}

func TestFailingReaderIsNoCorruption(t *testing.T) {
	raw := checkpointOf(t, storeOf(t, map[string]string{"a": "1"}))
	for i := range len(raw) + 1 {
		_, err := store.VerifyCheckpoint(t.Context(), io.MultiReader(bytes.NewReader(raw[:i]), iotest.ErrReader(io.ErrClosedPipe)))
		require.Equal(t, io.ErrClosedPipe, err)
	}
}

func FuzzCheckpoint(f *testing.F) {
	f.Add(checkpointOf(f, storeOf(f, map[string]string{"a": "1"})))
	f.Fuzz(func(t *testing.T, raw []byte) {
		_, verified := store.VerifyCheckpoint(t.Context(), bytes.NewReader(raw))
		_, restored := store.Restore(t.Context(), store.NewMemory(), bytes.NewReader(raw))
		require.Equal(t, verified, restored)
	})
}
