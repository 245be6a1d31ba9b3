package registry

import (
	"context"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOwnedDropsGarbageAgainAfterAllWasGarbage(t *testing.T) {
	var s Scope
	for range 10 * ownedMin {
		s.own(func() uintptr { return 0 })
		require.LessOrEqual(t, len(s.owned.vars), ownedMin)
	}
}

func TestOwnedLooksForGarbageInLinearTime(t *testing.T) {
	const vars = 1000
	var s Scope
	looks := 0
	for range vars {
		s.own(func() uintptr {
			looks++
			return 1
		})
	}
	require.Less(t, looks, 4*vars)
	require.Len(t, s.owned.vars, vars, "and drops nothing else")
}

func TestEntryOfATaskFitsItsDocumentedSize(t *testing.T) {
	require.LessOrEqual(t, int(reflect.TypeFor[entry]().Size()), 80)
}

func TestOnlyDeepScopesAreCheckpoints(t *testing.T) {
	var nest func(ctx context.Context, depth int) error
	nest = func(ctx context.Context, depth int) error {
		return Run(ctx, func(ctx context.Context, s *Scope) error {
			_, isCheckpoint := s.ending.outer.(*checkpoint)
			require.Equal(t, depth == checkpointEvery, isCheckpoint, "depth %d", depth)
			if depth > checkpointEvery {
				return nil
			}
			return nest(ctx, depth+1)
		})
	}
	require.NoError(t, nest(t.Context(), 0))
}

func TestRunIsWokenOnlyByTheLastTask(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		finish := make(chan struct{})
		go func() {
			for range 3 {
				synctest.Wait()
				finish <- struct{}{}
			}
		}()
		var scope *Scope
		require.NoError(t, Run(t.Context(), func(_ context.Context, s *Scope) error {
			scope = s
			for range 3 {
				s.Go("task", func(context.Context) error {
					<-finish
					return nil
				})
			}
			return nil
		}))
		require.EqualValues(t, 1, scope.closer.parks)
	})
}

// The outer context has ended, and the closer has not noticed yet.
func TestCloserThatIsAboutToWakeIsNotBlocked(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	s := open(ctx, 0, nil)
	s.closer.parked, s.closer.wakeup = true, make(chan struct{})
	require.True(t, s.parts().parked)
	cancel()
	require.False(t, s.parts().parked)
}

// The last entry can end just after the timeout, before the closing is seen to be over.
func TestOrderedStopWithNothingLeftIsNotStuck(t *testing.T) {
	s := open(t.Context(), 0, []Option{WithOrderedStop(1)})
	require.NoError(t, s.awaitOrderedStop(t.Context()))
}

func TestWakerIsStartedAndStoppedOnceItPays(t *testing.T) {
	for waits, wantStarted := range map[int]bool{wakerAfter - 1: false, wakerAfter: true} {
		s := open(t.Context(), 0, nil)
		for range waits {
			s.self.waiting()
		}
		require.Equal(t, wantStarted, s.waker.stop != nil, "%d waits", waits)
		s.self.endWaker(&s.waker)
		require.False(t, wantStarted && s.waker.stop(), "the waker was left running")
	}
}

// Each waker acts as if it had begun to run just before it is stopped, and takes a second.
func TestRunStopsEveryWakerAndWaitsForIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		startSlowWaker := func(e *entry, w *waker) {
			for range wakerAfter {
				e.waiting()
			}
			stop := w.stop
			w.stop = func() bool {
				if stop() { // the context has not ended yet
					time.AfterFunc(time.Second, w.running.Done)
				}
				return false
			}
		}
		began := time.Now()
		require.NoError(t, Run(t.Context(), func(_ context.Context, s *Scope) error {
			startSlowWaker(&s.self, &s.waker)
			Fork(s, "fork", func(ctx context.Context) (int, error) {
				e := entryOf(ctx)
				startSlowWaker(e, &e.more.Load().waker)
				return 0, nil
			})
			return nil
		}))
		require.Equal(t, 2*time.Second, time.Since(began))
	})
}

// A goroutine can use a context after its task has ended. Nothing would stop a waker that it started.
func TestLateWaitStartsNoWaker(t *testing.T) {
	for name, end := range map[string]func(*entry){
		"the waker has ended": func(e *entry) { e.more.Load().decided.Store(true) },
		"the task has ended":  func(e *entry) { e.ended = true },
		"the scope has ended": func(e *entry) { e.scope.ended = true },
	} {
		s := open(t.Context(), 0, nil)
		e := &entry{scope: s, kind: task}
		for range wakerAfter - 1 {
			e.waiting()
		}
		end(e)
		e.useWaker(e.more.Load())
		require.Nil(t, s.waker.watched, name)
	}
}

// A wait under a watched context asks the waker, not the context, whether it has a deadline.
func TestEachKindOfTaskGetsAWakerThatEndsWithIt(t *testing.T) {
	limited, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	for _, k := range []kind{task, daemon} {
		for outer, hasDeadline := range map[context.Context]bool{t.Context(): false, limited: true} {
			s := open(outer, 0, nil)
			e := s.entryWithContext(k, "waiter", 0)
			require.Nil(t, s.place(e, 0))
			for range wakerAfter {
				e.waiting()
			}
			watched := e.waiting().Watched(e.Done())
			require.NotNil(t, watched)
			require.Equal(t, hasDeadline, watched.HasDeadline)
			e.endWaker(&e.more.Load().waker)
			require.Nil(t, e.waiting().Watched(e.Done()))
			s.ending.end(nil)
		}
	}
}
