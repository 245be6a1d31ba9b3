package pipeline_test

import (
	"context"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simtest"
	"github.com/synodkit/synod/sync/pipeline"
	"github.com/synodkit/synod/sync/prop"
)

// sleepFor runs jobs that sleep for so many milliseconds. A negative one then fails.
func sleepFor(ctx context.Context, cfg pipeline.PoolConfig, jobs []int) (results []int, err error) {
	work := func(ctx context.Context, ms int) (int, error) {
		if err := env.Sleep(ctx, time.Duration(max(ms, -ms))*time.Millisecond); err != nil || ms >= 0 {
			return ms, err
		}
		return ms, io.ErrUnexpectedEOF
	}
	err = pipeline.Map(pipeline.Values(slices.Values(jobs)), cfg, work)(ctx, func(ms int) error {
		results = append(results, ms)
		return nil
	})
	return results, err
}

func TestSlowJobsHoldUpNoUnorderedWorker(t *testing.T) {
	const workers = 8
	jobs := slices.Repeat(append([]int{1000}, slices.Repeat([]int{10}, 99)...), 20)
	ideal := 20 * 1990 * time.Millisecond / workers
	elapsed := func(unordered bool) time.Duration {
		report := sim.Run(1, func(ctx context.Context) error {
			results, err := sleepFor(ctx, pipeline.PoolConfig{Workers: workers, Unordered: unordered}, jobs)
			assert.ElementsMatch(t, jobs, results)
			return err
		})
		require.NoError(t, report.Err)
		t.Logf("unordered %v: %v, of which %v is work", unordered, report.Elapsed, ideal)
		return report.Elapsed
	}
	require.LessOrEqual(t, elapsed(true), ideal+time.Second, "no worker idles before the last slow job")
	require.Greater(t, elapsed(false), 3*ideal)
}

func TestUnorderedErrorFollowsTheFinishedResults(t *testing.T) {
	simtest.Check(t, func(ctx context.Context) error {
		began := env.Now(ctx)
		results, err := sleepFor(ctx, pipeline.PoolConfig{Workers: 6, Unordered: true}, []int{1000, -3, 2, 1, 1000})
		assert.ErrorIs(t, err, io.ErrUnexpectedEOF)
		assert.Equal(t, []int{1, 2}, results)
		assert.Equal(t, 3*time.Millisecond, env.Since(ctx, began))
		return nil
	}, simtest.Runs(50))
}

func TestUnorderedErrorCancelsEarlierCalls(t *testing.T) {
	report := sim.Run(1, func(ctx context.Context) error {
		pool := pipeline.NewPool(pipeline.PoolConfig{Unordered: true}, func(ctx context.Context, d time.Duration) (int, error) {
			_ = env.Sleep(ctx, d)
			return 0, io.ErrUnexpectedEOF
		})
		for _, d := range []time.Duration{time.Hour, time.Second} {
			if _, err := prop.Send(ctx, pool, d); err != nil {
				return err
			}
		}
		return pool.Run(ctx)
	})
	require.NoError(t, report.Err)
	require.Equal(t, time.Second, report.Elapsed)
}
