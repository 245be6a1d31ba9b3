package anacrolix_test

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	foreign "github.com/anacrolix/stm"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/anacrolix"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func set[T any](ctx context.Context, v *stm.Var[T], x T) error {
	return stm.Do(ctx, func(tx *stm.Tx) error { v.Set(tx, x); return nil })
}

func ExampleMirror() {
	ours, theirs := stm.NewVar(0), foreign.NewVar(0)
	err := registry.Run(context.Background(), func(ctx context.Context, s *registry.Scope) error {
		if err := anacrolix.Mirror(ctx, s, ours, theirs, anacrolix.ToSynod); err != nil {
			return err
		}
		foreign.AtomicSet(theirs, 42)
		return stm.Await(ctx, func(tx *stm.Tx) bool { return ours.Get(tx) == 42 })
	})
	fmt.Println(ours.Load(context.Background()), err)
	// Output: 42 <nil>
}

// Each side restores the value that it had before the copy, which a mirror must still notice.
func TestBothWaysTakeTurns(t *testing.T) {
	ours, theirs := stm.NewVar(false), foreign.NewVar(false)
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		require.NoError(t, anacrolix.Mirror(ctx, s, ours, theirs, anacrolix.BothWays))
		for range 300 {
			require.NoError(t, stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(!ours.Get(tx)); ours.Set(tx, true); return nil }))
			foreign.Atomically(foreign.VoidOperation(func(tx *foreign.Tx) { tx.Assert(theirs.Get(tx)); theirs.Set(tx, false) }))
		}
		return nil
	}))
	require.False(t, ours.Load(t.Context()))
}

func TestFirstAndLastValuesArrive(t *testing.T) {
	for d, first := range map[anacrolix.Direction]int{anacrolix.ToSynod: -1, anacrolix.FromSynod: 1, anacrolix.BothWays: 1} {
		ours, theirs := stm.NewVar([]int{1}), foreign.NewVar([]int{-1})
		require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
			require.NoError(t, anacrolix.MirrorFunc(ctx, s, ours, theirs, d, slices.Equal))
			require.Equal(t, []int{first, first}, slices.Concat(ours.Load(ctx), foreign.AtomicGet(theirs)))
			for i := range 501 {
				if d != anacrolix.ToSynod {
					require.NoError(t, set(ctx, ours, []int{i}))
				}
				if d != anacrolix.FromSynod {
					foreign.AtomicSet(theirs, []int{-i})
				}
			}
			return nil
		}))
		require.Equal(t, ours.Load(t.Context()), foreign.AtomicGet(theirs))
		require.Contains(t, []int{500, -500}, foreign.AtomicGet(theirs)[0])
	}
}

func TestMirrorCopiesOnlyInItsDirectionAndThenRests(t *testing.T) {
	for d, want := range map[anacrolix.Direction][]int{
		anacrolix.ToSynod:   {1, 0, 2, 2},
		anacrolix.FromSynod: {1, 1, 1, 2},
		anacrolix.BothWays:  {1, 1, 2, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			ours, theirs := stm.NewVar([]int{0}), foreign.NewVar([]int{0})
			var got []int
			var comparisons atomic.Int32
			require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
				look := func() {
					synctest.Wait()
					got = slices.Concat(got, ours.Load(ctx), foreign.AtomicGet(theirs))
				}
				require.NoError(t, anacrolix.MirrorFunc(ctx, s, ours, theirs, d, func(a, b []int) bool {
					if comparisons.Add(1) > 1000 {
						panic("the mirror spins")
					}
					return slices.Equal(a, b)
				}))
				ours.Store(ctx, []int{1})
				look()
				foreign.AtomicSet(theirs, []int{2})
				look()
				return nil
			}))
			require.Equal(t, want, got, "direction %d", d)
		})
	}
}

// The mirror is held up in its first comparison, while both sides change.
func TestBothWaysKeepsSynodsValueIfBothChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := stm.NewVar(0), foreign.NewVar(0)
		changed := make(chan struct{})
		require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
			require.NoError(t, anacrolix.MirrorFunc(ctx, s, ours, theirs, anacrolix.BothWays, func(a, b int) bool {
				<-changed
				return a == b
			}))
			synctest.Wait()
			ours.Store(ctx, 1)
			foreign.AtomicSet(theirs, 2)
			close(changed)
			return nil
		}))
		require.Equal(t, []int{1, 1}, []int{ours.Load(t.Context()), foreign.AtomicGet(theirs)})
	})
}

// An echo would overwrite a newer value. The mirror is held up until the test watches the source.
func TestMirrorDoesNotCopyAValueBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := stm.NewVar(0), foreign.NewVar(0)
		watched := []chan struct{}{1: make(chan struct{}), 2: make(chan struct{})}
		require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
			require.NoError(t, anacrolix.MirrorFunc(ctx, s, ours, theirs, anacrolix.BothWays, func(a, b int) bool {
				if a != b {
					<-watched[max(a, b)]
				}
				return a == b
			}))
			ours.Store(ctx, 1)
			_, written, _ := stm.Poll(ctx, func(tx *stm.Tx) int {
				ours.Get(tx)
				return stm.Retry[int](tx)
			})
			defer written.Stop()
			close(watched[1])
			synctest.Wait()
			select {
			case <-written.C():
				t.Error("Synod's value has come back")
			default:
			}

			foreign.AtomicSet(theirs, 2)
			runs := 0
			foreign.Atomically(foreign.VoidOperation(func(tx *foreign.Tx) { // runs again if theirs is written meanwhile
				theirs.Get(tx)
				runs++
				if runs == 1 {
					close(watched[2])
					synctest.Wait()
				}
			}))
			require.Equal(t, []int{1, 2}, []int{runs, ours.Load(ctx)})
			return nil
		}))
	})
}

// Go syntax decides only between values that differ from themselves.
func TestMirrorCopiesAPointerToAnEqualValue(t *testing.T) {
	first, second := &[1]int{}, &[1]int{}
	ours, theirs := stm.NewVar(first), foreign.NewVar(first)
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		require.NoError(t, anacrolix.Mirror(ctx, s, ours, theirs, anacrolix.FromSynod))
		return set(ctx, ours, second)
	}))
	require.Same(t, second, foreign.AtomicGet(theirs))
}

func TestErrors(t *testing.T) {
	program := func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			ours, theirs := stm.NewVar(io.EOF), foreign.NewVar(io.EOF)
			require.Error(t, anacrolix.Mirror(ctx, s, ours, theirs, 0))
			require.Error(t, anacrolix.Mirror(ctx, s, ours, theirs, anacrolix.BothWays+1))
			require.Error(t, anacrolix.Mirror(ctx, s, nil, theirs, anacrolix.FromSynod))
			require.Error(t, anacrolix.Mirror(ctx, s, ours, nil, anacrolix.FromSynod))
			require.Error(t, anacrolix.MirrorFunc(ctx, s, ours, theirs, anacrolix.FromSynod, nil))
			if err := anacrolix.Mirror(ctx, s, ours, theirs, anacrolix.FromSynod); err != nil {
				return err
			}
			return set(ctx, ours, nil)
		})
	}
	require.ErrorIs(t, program(t.Context()), anacrolix.ErrNil)
	require.ErrorIs(t, sim.Run(1, program).Err, anacrolix.ErrSimulated)
}

func TestNilOnTheirSide(t *testing.T) {
	for d, want := range map[anacrolix.Direction]error{anacrolix.ToSynod: anacrolix.ErrNil, anacrolix.FromSynod: nil, anacrolix.BothWays: nil} {
		require.ErrorIs(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
			return anacrolix.Mirror(ctx, s, stm.NewVar(io.EOF), foreign.NewVar[error](nil), d)
		}), want)
	}
}

func TestChangeBesideANaN(t *testing.T) {
	ours, theirs := stm.NewVar([2]float64{math.NaN(), 0}), foreign.NewVar([2]float64{})
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		require.NoError(t, anacrolix.Mirror(ctx, s, ours, theirs, anacrolix.BothWays))
		return set(ctx, ours, [2]float64{math.NaN(), 5})
	}))
	require.Equal(t, 5.0, foreign.AtomicGet(theirs)[1])
}

// A transaction of anacrolix/stm that panics after a wait stays locked. The goroutine that a later
// write starts to wake it would never end, and TestMain would report it.
func TestPanicInEqualLeavesTheirVarUsable(t *testing.T) {
	theirs, compared := foreign.NewVar(0), make(chan struct{}, 1)
	err := registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		require.NoError(t, anacrolix.MirrorFunc(ctx, s, stm.NewVar(0), theirs, anacrolix.ToSynod, func(a, b int) bool {
			if a != b {
				panic("equal")
			}
			compared <- struct{}{}
			return true
		}))
		<-compared
		foreign.AtomicSet(theirs, 1)
		<-ctx.Done()
		return nil
	})
	require.ErrorAs(t, err, new(*registry.PanicError))
	foreign.AtomicSet(theirs, 2)
}

// A slice cannot be compared with ==, so its mirror needs a function that detects a change.
func ExampleMirrorFunc() {
	ours, theirs := stm.NewVar[[]string](nil), foreign.NewVar[[]string](nil)
	err := registry.Run(context.Background(), func(ctx context.Context, s *registry.Scope) error {
		if err := anacrolix.MirrorFunc(ctx, s, ours, theirs, anacrolix.ToSynod, slices.Equal); err != nil {
			return err
		}
		foreign.AtomicSet(theirs, []string{"alice", "bob"})
		return stm.Await(ctx, func(tx *stm.Tx) bool { return len(ours.Get(tx)) == 2 })
	})
	fmt.Println(ours.Load(context.Background()), err)
	// Output: [alice bob] <nil>
}
