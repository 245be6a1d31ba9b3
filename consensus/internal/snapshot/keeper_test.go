package snapshot

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/store"
)

// diskView is a repeatable view, and the application that it belongs to.
type diskView struct {
	data             []byte
	perChunk         time.Duration
	err              error // after the data
	passes, released int
}

func (v *diskView) Repeatable() bool                       { return true }
func (v *diskView) Release()                               { v.released++ }
func (v *diskView) OpenView(context.Context) (View, error) { return v, nil }

func (v *diskView) Restore(context.Context, Manifest, io.Reader) error {
	if v.released == 0 {
		return errors.New("a view is open")
	}
	return nil
}

func (v *diskView) Save(ctx context.Context, w io.Writer) error {
	v.passes++
	for part := range slices.Chunk(v.data, chunkBytes) {
		_, err := w.Write(part)
		if err = errors.Join(err, env.Sleep(ctx, v.perChunk)); err != nil {
			return errors.New(err.Error())
		}
	}
	return v.err
}

// withKeeper checks that the view is released once in the end.
func withKeeper(t *testing.T, v *diskView, test func(context.Context, *registry.Scope, *Keeper)) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			k, err := OpenKeeper(store.NewMemory(), "s/", v)
			require.NoError(t, err)
			test(ctx, s, k)
			return nil
		})
	}).Err)
	require.Equal(t, 1, v.released)
}

func countKeys(s *Store) (n int) {
	for range s.store.Scan(nil, nil) {
		n++
	}
	return n
}

func offer(ctx context.Context, t *testing.T, s *registry.Scope, k *Keeper, v View) {
	task, err := k.Offer(ctx, 7, nil, v)
	require.NoError(t, err)
	s.Go("offer", task)
}

// fetchWhole tries once a second, as a member would.
func fetchWhole(ctx context.Context, into *Store, ask Ask) (err error) {
	for range 200 {
		if _, err = into.Fetch(ctx, 1, ask, acceptAll); err == nil || env.Sleep(ctx, time.Second) != nil {
			break
		}
	}
	return err
}

func TestViewGivesTheSameBytesAsACopy(t *testing.T) {
	for _, size := range []int{0, 1, chunkBytes, 2*chunkBytes + 1} {
		var want, got bytes.Buffer
		v := &diskView{data: noise(size)}
		require.NoError(t, write(t, open(t, store.NewMemory()), 7, v.data).Export(t.Context(), &want))
		withKeeper(t, v, func(ctx context.Context, _ *registry.Scope, k *Keeper) {
			export, err := k.PrepareExport(ctx, k.Store, 7, []byte("meta"), Prefixed(v))
			require.NoError(t, err)
			require.NoError(t, export(ctx, &got))
			require.Zero(t, countKeys(k.Store))
		})
		require.True(t, bytes.Equal(want.Bytes(), got.Bytes()), size)
	}
}

func TestLostAnswersCostNoFurtherPass(t *testing.T) {
	v := &diskView{data: noise(2 * AnswerBytesMax)}
	withKeeper(t, v, func(ctx context.Context, s *registry.Scope, k *Keeper) {
		offer(ctx, t, s, k, v)
		answers := 0
		require.NoError(t, fetchWhole(ctx, open(t, store.NewMemory()), func(ctx context.Context, request []byte) ([]byte, error) {
			answer, err := k.ask(ctx, request)
			if answers++; answers%7 == 0 {
				return nil, errCut
			}
			return answer, errors.Join(err, k.Clear(ctx))
		}))
		require.Equal(t, 2, v.passes)
		require.Zero(t, countKeys(k.Store))
	})
}

// The receivers resume at different chunks, and reaching those takes longer than a request may wait.
func TestMoreReceiversThanCursorsAllResume(t *testing.T) {
	v := &diskView{data: noise(30 * chunkBytes), perChunk: time.Second / 2}
	withKeeper(t, v, func(ctx context.Context, s *registry.Scope, k *Keeper) {
		offer(ctx, t, s, k, v)
		l := k.loans.Load(ctx)[0]
		for i := range uint64(cursorsMax + 2) {
			s.Go("receiver", func(ctx context.Context) error {
				n := 29 - 4*i
				require.NoError(t, env.Sleep(ctx, time.Duration(i)))
				for range 100 {
					began := env.Now(ctx)
					answer, err := k.ask(ctx, request{from: n, count: 1, id: l.ID()}.encode())
					require.LessOrEqual(t, env.Since(ctx, began), readLimit)
					if len(answer) > 0 || err != nil {
						return errors.Join(err, l.checkChunk(n, answer))
					}
					require.NoError(t, env.Sleep(ctx, time.Second))
				}
				return errors.New("no answer")
			})
		}
	})
	require.Equal(t, 1+cursorsMax, v.passes)
}

func TestAbandonedCursorIsUsedAgain(t *testing.T) {
	v := &diskView{data: noise((chunksMax + 20) * chunkBytes)}
	withKeeper(t, v, func(ctx context.Context, s *registry.Scope, k *Keeper) {
		offer(ctx, t, s, k, v)
		for i := range uint64(cursorsMax) {
			_, err := k.loans.Load(ctx)[0].chunk(ctx, "", chunksMax+3*i, time.Time{})
			require.NoError(t, err)
		}
		began := env.Now(ctx)
		require.NoError(t, fetchWhole(ctx, open(t, store.NewMemory()), k.ask))
		require.Equal(t, cursorIdle, env.Since(ctx, began))
	})
}

func TestViewThatChangesNeverMakesAWholeExport(t *testing.T) {
	for _, second := range [][]byte{nil, noise(chunkBytes + 1), noise(2*chunkBytes + 1), make([]byte, 2*chunkBytes)} {
		v := &diskView{data: noise(2 * chunkBytes)}
		withKeeper(t, v, func(ctx context.Context, _ *registry.Scope, k *Keeper) {
			export, err := k.PrepareExport(ctx, k.Store, 7, nil, v)
			require.NoError(t, err)
			v.data = second
			var out bytes.Buffer
			require.ErrorIs(t, export(ctx, &out), ErrNotRepeatable)
			require.Less(t, out.Len(), 2*chunkBytes)
		})
	}
}

type writerFunc func()

func (f writerFunc) Write(b []byte) (int, error) { f(); return len(b), nil }

func TestRestoreDoesNotWaitForTheWriterOfAnExport(t *testing.T) {
	for restoreAt := range 3 {
		v := &diskView{data: noise(3 * chunkBytes)}
		withKeeper(t, v, func(ctx context.Context, _ *registry.Scope, k *Keeper) {
			stored, err1 := k.Copy(ctx, 9, nil, new(diskView))
			export, err2 := k.PrepareExport(ctx, k.Store, 7, nil, v)
			require.NoError(t, errors.Join(err1, err2))
			calls := 0
			step := func() {
				if calls++; calls == restoreAt+1 {
					require.NoError(t, k.Restore(ctx, stored))
				}
			}
			step()
			require.ErrorIs(t, export(ctx, writerFunc(step)), ErrUnavailable)
		})
	}
}

func TestCancelledExportReleasesItsView(t *testing.T) {
	v := &diskView{data: noise(1)}
	withKeeper(t, v, func(ctx context.Context, _ *registry.Scope, k *Keeper) {
		ctx, cancel := env.WithCancel(ctx)
		export, err := k.PrepareExport(ctx, k.Store, 7, nil, v)
		require.NoError(t, err)
		cancel()
		require.ErrorIs(t, export(ctx, io.Discard), context.Canceled)
	})
}

func TestFailedSaveLeavesOnlyTheEarlierSnapshot(t *testing.T) {
	v := &diskView{data: noise(2 * batchBytes), err: errCut}
	withKeeper(t, v, func(ctx context.Context, _ *registry.Scope, k *Keeper) {
		require.NoError(t, k.Save(ctx, 1, nil, &diskView{data: noise(1)}))
		require.ErrorIs(t, k.Save(ctx, 2, nil, v), errCut)
		require.Equal(t, 3, countKeys(k.Store))
	})
}

func TestMembersHaveCursorsOfTheirOwn(t *testing.T) {
	v := &diskView{data: noise(30 * chunkBytes)}
	withKeeper(t, v, func(ctx context.Context, s *registry.Scope, k *Keeper) {
		offer(ctx, t, s, k, v)
		var served []int
		for i, member := range []string{"", "greedy", "correct"} {
			served = append(served, 0)
			for n := range uint64(10) {
				if _, err := k.loans.Load(ctx)[0].chunk(ctx, member, 3*n, time.Time{}); err == nil {
					served[i]++
				}
			}
		}
		require.Equal(t, []int{cursorsMax, cursorsPerMember, cursorsPerMember}, served)
	})
}
