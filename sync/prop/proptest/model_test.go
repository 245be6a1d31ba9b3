package proptest

import (
	"context"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/prop"
	"github.com/synodkit/synod/sync/queue"
)

func TestReportShowsEveryPartOfACall(t *testing.T) {
	require.Equal(t, "  1 to   4: put 5 gives 0, lost 3\n  2 to   3: take from 1 gives 6, missed 2\n  5 to   6: close gives 0, waits\n", printed([]Call{
		{0, op{kind: put, value: 5}, result{lost: prop.Lost[int]{Value: 3, Any: true}}, 1, 4},
		{1, op{kind: take, source: 1}, result{value: 6, missed: 2}, 2, 3},
		{0, op{kind: closing}, result{err: errWaits}, 5, 6},
	}))
}

// A checker comes back to earlier states, and takes two with one key for the same.
func TestStepLeavesItsStateAloneAndKeyTellsStatesApart(t *testing.T) {
	for _, props := range []prop.Props{
		{Order: prop.FIFO, Capacity: 4, Full: prop.DropsOldest},
		{Order: prop.FIFO, Capacity: 4, Full: prop.Lags, Broadcast: true},
	} {
		h := &History{model: Kit{}.model(props, 1)}
		states, contents := map[string]any{h.Key(h.Init()): h.Init()}, map[string]string{}
		for state, n := h.Init(), 0; n < 6; n++ {
			for _, o := range []op{{kind: closing}, {kind: take}, {kind: put, value: 9}, {kind: put, value: n / 5}} {
				_, next := h.Step(state, o, result{})
				key, content := h.Key(next), fmt.Sprintf("%+v", next)
				require.Contains(t, []string{"", content}, contents[key])
				states[key], contents[key] = next, content
				if o.kind == put && o.value != 9 {
					state = next
				}
			}
		}
		for key, state := range states {
			require.Equal(t, key, h.Key(state))
		}
	}
}

func TestSearchVisitsEachStateOnce(t *testing.T) {
	const puts = 7
	merges := 0
	k := Kit{Merge: func(old, _ int) int {
		merges++
		return old
	}}
	calls := []Call{{0, op{kind: take}, result{value: 1}, 3, 4}}
	for range puts {
		calls = append(calls, Call{0, op{kind: put}, result{}, 1, 2})
	}
	require.False(t, linearizable(k.model(prop.Props{Capacity: 1, Full: prop.Merges}, 1), calls))
	require.Less(t, merges, puts<<puts)
}

func fifoKit() Kit {
	return Kit{New: func(_ context.Context, n int) (prop.Sink[int], []Source) {
		q := queue.FIFO(2, queue.Wait[int]())
		return q, Same(n, q)
	}}
}

func TestOnlyATransactionThatCommitsKeepsItsPut(t *testing.T) {
	for end, want := range map[ending][2]error{commits: {nil, nil}, fails: {nil, errWaits}, loses: {errWaits, errWaits}} {
		s := fifoKit().subject(t.Context(), 1)
		putResult, err := s.transact(t.Context(), []op{{kind: put}}, end)
		require.NoError(t, err)
		takeResult, err := s.transact(t.Context(), []op{{kind: take}}, commits)
		require.NoError(t, err)
		require.Equal(t, want, [2]error{putResult[0].err, takeResult[0].err})
	}
}

func TestTasksGiveUpSomeWaitsButHideNoError(t *testing.T) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		r := &run{subject: fifoKit().subject(ctx, 1), notes: stm.NewVar[*note](nil)}
		r.sources = append(r.sources, func(*stm.Tx) (int, int, error) { return 0, 0, io.EOF })
		gaveUp := map[bool]int{}
		for range 30 {
			limited, cancel := env.WithTimeout(ctx, time.Second)
			_, ok, err := r.hurried(limited, op{kind: take})
			assert.False(t, ok)
			assert.Equal(t, limited.Err() == nil, err == nil)
			cancel()
			gaveUp[err == nil]++
			_, _, err = r.hurried(ctx, op{kind: take, source: 1})
			assert.Equal(t, io.EOF, err)
		}
		assert.Len(t, gaveUp, 2)
		return nil
	}).Err)
}

func TestReplayChecksTheLastStepAndFindsASingleValueLeft(t *testing.T) {
	ctx, k := t.Context(), fifoKit()
	r := &run{subject: k.subject(ctx, 1), notes: stm.NewVar[*note](nil)}
	_, err := r.do(ctx, op{kind: put})
	require.NoError(t, err)
	require.ErrorContains(t, k.replay(ctx, r), "1 values are left")
	r.notes.Store(ctx, &note{op{kind: take}, result{value: 1}, r.notes.Load(ctx)})
	require.ErrorContains(t, k.replay(ctx, r), "step 2, take from 0 gives 1, not 0")
}

func TestHistoryHasEveryCallWithItsOwnValueAndTimes(t *testing.T) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		h, err := fifoKit().History(ctx, 3, 20)
		values, instants := map[int]bool{}, map[int64]bool{}
		for i, c := range h.Calls {
			assert.Equal(t, i/20, c.Caller)
			assert.Less(t, c.Begin, c.End)
			instants[c.Begin], instants[c.End] = true, true
			if o := c.In.(op); o.kind == put {
				assert.False(t, values[o.value])
				values[o.value] = true
			}
		}
		assert.Len(t, instants, 2*3*20)
		return err
	}).Err)
}
