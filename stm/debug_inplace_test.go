package stm_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/tmap"
	"github.com/synodkit/synod/sync/prop"
	"github.com/synodkit/synod/sync/queue"
)

type parcel struct {
	tags    []string
	weights map[float64]float64
	next    *parcel
	extra   any
}

func newParcel() *parcel {
	p := &parcel{
		tags:    append(make([]string, 0, 4), "b", "a"),
		weights: map[float64]float64{math.NaN(): math.NaN(), 1: 1},
		extra:   map[string][]int{"a": {1}},
	}
	p.next = p
	return p
}

// underEachCheck returns the failures of program in debug mode, in a simulation, and in both.
func underEachCheck(t *testing.T, program func(context.Context) error) (failures [3]error) {
	failures[1] = sim.Run(1, program, sim.Reruns()).Err
	defer stm.Debug()()
	failures[2] = sim.Run(1, program, sim.Reruns()).Err
	defer func() {
		if r := recover(); r != nil {
			failures[0] = fmt.Errorf("%v", r)
		}
	}()
	failures[0] = program(t.Context())
	return failures
}

func TestWritesInPlaceAreFound(t *testing.T) {
	for name, change := range map[string]func(*parcel){
		"reslice":   func(p *parcel) { p.tags = append(p.tags[:1], "c") },
		"index":     func(p *parcel) { p.tags[1] = "c" },
		"sort":      func(p *parcel) { slices.Sort(p.tags) },
		"map":       func(p *parcel) { p.weights[1] = 2 },
		"delete":    func(p *parcel) { delete(p.weights, 1) },
		"pointer":   func(p *parcel) { p.next.extra = nil },
		"interface": func(p *parcel) { p.extra.(map[string][]int)["a"][0] = 2 },
	} {
		for _, result := range []error{nil, errors.New("undone"), stm.ErrRetry} {
			for _, err := range underEachCheck(t, func(ctx context.Context) error {
				m := tmap.New[string, parcel]().Label("parcels")
				first := *newParcel()
				_ = stm.Do(ctx, func(tx *stm.Tx) error { m.Set(tx, "a", first); return nil })
				return stm.Do(ctx, func(tx *stm.Tx) error {
					p, _ := m.Get(tx, "a")
					change(&p)
					m.Set(tx, "a", p)
					return result
				})
			}) {
				require.Regexp(t, `Var parcels.* at stm/debug_inplace_test.go:\d+`, err, name)
			}
		}
	}
}

func TestWriteThroughThePointerInAVarIsFound(t *testing.T) {
	for _, err := range underEachCheck(t, func(ctx context.Context) error {
		v := stm.NewVar(new(0)).Label("pointer")
		return stm.Do(ctx, func(tx *stm.Tx) error {
			*v.Get(tx) = 1 //stmvet:ok the subject of this test
			return nil
		})
	}) {
		require.ErrorContains(t, err, "a write in place has changed the value of Var pointer")
	}
}

func TestCopiesAndHandlesRaiseNoAlarm(t *testing.T) {
	type guarded struct {
		mu   *sync.Mutex
		hits map[int]int
	}
	require.Zero(t, underEachCheck(t, func(ctx context.Context) error {
		p := newParcel()
		counter := new(atomic.Int32)
		inner := stm.NewVar(0)
		g := guarded{new(sync.Mutex), map[int]int{}}
		p.extra = []any{counter, inner, g, make(chan int)}
		v := stm.NewVar(p)
		return stm.Do(ctx, func(tx *stm.Tx) error {
			next := *v.Get(tx)
			next.tags = append(slices.Clip(next.tags), "c")
			v.Set(tx, &next)
			v.Get(tx).tags[0] = "d"           // nobody else has the copy yet
			stm.NewVar([]int{1}).Get(tx)[0]++ //stmvet:ok nobody else has this Var
			g.hits[int(counter.Add(1))]++     //stmvet:ok stands in for their owner
			inner.Set(tx, 1)
			return nil
		})
	}))
}

// borrow takes a map out of a queue, changes it and puts it back, many times.
func borrow(ctx context.Context, q *queue.Queue[map[int]int]) error {
	for i := range 200 {
		m, err := stm.Atomically(ctx, q.Take)
		if err != nil {
			return err
		}
		m[i%50]++
		if _, err := prop.Send(ctx, q, m); err != nil {
			return err
		}
	}
	return nil
}

func TestValuesMayChangeHands(t *testing.T) {
	filled := func(ctx context.Context) *queue.Queue[map[int]int] {
		q := queue.FIFO(1, queue.Full[map[int]int]{})
		_, _ = prop.Send(ctx, q, map[int]int{})
		return q
	}
	require.Zero(t, underEachCheck(t, func(ctx context.Context) error { return borrow(ctx, filled(ctx)) }))

	defer stm.Debug()()
	q := filled(t.Context())
	var wg sync.WaitGroup
	var failures [4]error
	for i := range failures {
		wg.Go(func() { failures[i] = borrow(t.Context(), q) })
	}
	wg.Wait()
	require.Zero(t, failures)
}
