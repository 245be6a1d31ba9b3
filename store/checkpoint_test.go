package store_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simdisk"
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

func TestCheckpointOfAnotherVersionOrBeyondTheLimitsIsNamed(t *testing.T) {
	_, err := store.VerifyCheckpoint(t.Context(), strings.NewReader("synod checkpoint 2\n"))
	require.ErrorIs(t, err, store.ErrCheckpointFormat)
	longKey := binary.BigEndian.AppendUint64([]byte("synod checkpoint 1\n"), (store.PrefixBytesMax+store.KeyBytesMax+1)<<32)
	_, err = store.VerifyCheckpoint(t.Context(), bytes.NewReader(longKey))
	require.ErrorIs(t, err, store.ErrCheckpointCorrupt)
	require.ErrorContains(t, err, "key of 1281 bytes")
}

func TestMarkOfARestoreSurvivesAPowerLoss(t *testing.T) {
	raw := checkpointOf(t, storeOf(t, map[string]string{"a": "1"}))
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		disk := simdisk.New(simdisk.Config{})
		st, err := disk.Open(ctx)
		require.NoError(t, err)
		afterPowerLoss := func() store.Store {
			left, err := disk.Images(ctx)[0].Open(ctx)
			require.NoError(t, err)
			return left
		}
		require.NoError(t, store.BeginRestore(ctx, st))
		require.ErrorIs(t, store.CheckRestored(afterPowerLoss()), store.ErrRestoreIncomplete)
		_, err = store.Restore(ctx, st, bytes.NewReader(raw))
		require.NoError(t, err)
		require.ErrorIs(t, store.CheckRestored(afterPowerLoss()), store.ErrRestored)
		require.NoError(t, store.AcceptRestored(ctx, st))
		require.NoError(t, store.CheckRestored(afterPowerLoss()))
		_, err = afterPowerLoss().Get([]byte("a"))
		return err
	}).Err)
}
