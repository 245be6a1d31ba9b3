package keyclaim

import (
	"context"
	"errors"
	"runtime"
	"testing"
	"weak"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/store"
)

func take(t *testing.T, ctx context.Context, st any, prefix string) error {
	c, err := Take(ctx, st, "a module", prefix)
	if err == nil {
		t.Cleanup(c.Release)
	}
	return err
}

func TestOnlyTheSameKeysOfTheSameStoreAreRefused(t *testing.T) {
	ctx, st := t.Context(), store.NewMemory()
	require.NoError(t, take(t, ctx, store.Under(st, "a/"), "b/"))
	require.EqualError(t, take(t, ctx, st, "a/"), `the store's keys are in use: a module needs those that begin with "a/b/", `+
		"and a module has them; give one of the two its own keys with store.Under")
	require.ErrorIs(t, take(t, ctx, store.Under(store.Under(st, "a"), "/b/"), "c/"), ErrInUse)
	require.NoError(t, take(t, ctx, st, "a/c/"))
	require.NoError(t, take(t, ctx, st.Reopen(), "a/"))

	type renaming struct{ *store.Memory }
	require.NoError(t, take(t, ctx, renaming{st}, "a/"), "a program's wrapper may rename the keys")
	require.ErrorIs(t, take(t, ctx, renaming{st}, "a/"), ErrInUse)
}

func TestStoresThatCannotBeComparedAreNeverRefused(t *testing.T) {
	type hooked struct {
		store.Store
		hook func()
	}
	type wrapper struct{ store.Store }
	type discarding struct{}
	for _, st := range []any{nil, (*store.Memory)(nil), hooked{hook: func() {}}, wrapper{hooked{}}, discarding{}, new(discarding)} {
		require.NoError(t, take(t, t.Context(), st, "a/"))
		require.NoError(t, take(t, t.Context(), st, "a/"))
	}
}

func TestFailedOpenEndsTheClaimsOfItsParts(t *testing.T) {
	for _, fail := range []func() error{func() error { return errors.New("failed") }, func() error { panic("failed") }} {
		ctx, st := t.Context(), store.NewMemory()
		whole, err := Take(ctx, st, "a node", "a/")
		require.NoError(t, err)
		require.NoError(t, take(t, whole.Within(ctx), st, "a/"))
		require.NoError(t, take(t, whole.Within(ctx), st, "b/"))
		require.ErrorIs(t, take(t, whole.Within(ctx), st, "b/"), ErrInUse)
		func() {
			defer func() { _ = recover() }()
			_ = whole.Open(fail)
		}()
		require.NoError(t, whole.Add(st, "c/"))
		require.NoError(t, take(t, ctx, st, ""))
	}
}

func TestClaimThatIsNeverReleasedDoesNotKeepItsStore(t *testing.T) {
	st := store.NewMemory()
	_, err := Take(t.Context(), st, "a module", "a/")
	require.NoError(t, err)
	held := weak.Make(st)
	runtime.GC()
	require.Nil(t, held.Value())
}

func TestWatchMayNotWriteAfterAnotherHas(t *testing.T) {
	st := store.NewMemory()
	watch := func(prefix string) *Watch {
		w, err := NewWatch(t.Context(), st, "a tree", prefix)
		require.NoError(t, err)
		return w
	}
	old, apart := watch("a/"), watch("b/")
	require.NoError(t, old.Write())
	reopened := watch("a/")
	require.NoError(t, reopened.Write())
	require.ErrorIs(t, old.Write(), ErrInUse)
	require.NoError(t, reopened.Write())
	require.NoError(t, apart.Write())

	require.NoError(t, take(t, t.Context(), st, "a/"))
	_, err := NewWatch(t.Context(), st, "a tree", "a/")
	require.ErrorIs(t, err, ErrInUse)
}
