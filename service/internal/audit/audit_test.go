package audit

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestDissent(t *testing.T) {
	good, bad, healed := []Digest{{1, 1}, {2, 2}, {3, 3}}, []Digest{{1, 1}, {2, 9}, {3, 9}}, []Digest{{2, 9}, {3, 3}}
	index := func(witnesses int, all ...[]Digest) int { i, _ := Dissent(all[0], all, witnesses); return int(i) }
	require.Equal(t, 2, index(1, bad, good, good))
	require.Equal(t, 2, index(1, good, bad), "a tie names both")
	require.Zero(t, index(1, good, bad, good))
	require.Zero(t, index(1, good, bad, nil), "the third is still hashing")
	require.Zero(t, index(2, good, bad), "the other may lie")
	require.Zero(t, index(1, healed, good, good))
}

type zeros struct{ megabytes, released int }

func (z *zeros) Release() { z.released++ }

func (z *zeros) Save(_ context.Context, w io.Writer) (err error) {
	for i, chunk := 0, make([]byte, 1<<20); i != z.megabytes && err == nil; i++ {
		_, err = w.Write(chunk)
	}
	return err
}

func TestAuditorHasOneViewAndYieldsIt(t *testing.T) {
	a, endless, large := New(), &zeros{megabytes: -1}, &zeros{megabytes: 33}
	ctx, cancel := env.WithCancel(t.Context())
	_ = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		defer cancel()
		start := func(index uint64, v View) { a.Start(ctx, index, func() (View, error) { return v, nil }) }
		idle := func(tx *stm.Tx) error { tx.Check(a.pauses.Get(tx) == 0 && a.job.Get(tx) == nil); return nil }
		s.Go("auditor", a.Run)
		require.NoError(t, stm.Do(ctx, idle))
		start(1, endless)
		start(2, large)
		require.NoError(t, a.Without(ctx, func() error { require.Equal(t, 1, endless.released); start(3, large); return nil }))
		start(4, large)
		return stm.Do(ctx, idle)
	})
	require.Equal(t, 1, large.released)
	require.Len(t, a.Digests.Load(ctx), 1)
	require.EqualValues(t, 4, a.Digests.Load(ctx)[0].Index)
	require.Equal(t, 2*time.Minute, a.Period.Load(ctx))
}

func TestViewThatAPauseOvertakesIsReleased(t *testing.T) {
	ctx, a, view := t.Context(), New(), new(zeros)
	a.addPauses(ctx, -1) // as Run does
	a.Start(ctx, 1, func() (View, error) {
		a.addPauses(ctx, 1)
		return view, nil
	})
	require.Equal(t, 1, view.released)
	require.Nil(t, a.job.Load(ctx))
}

type panicking struct{ zeros }

func (*panicking) Save(context.Context, io.Writer) error { panic("the database is closed") }

func TestRunReleasesItsViewHoweverItEnds(t *testing.T) {
	a, view := New(), new(panicking)
	a.job.Store(t.Context(), &job{1, view})
	require.Panics(t, func() { _ = a.Run(t.Context()) })
	require.Equal(t, 1, view.released)
}
