package pipeline_test

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sync/pipeline"
)

func TestStreamRunsAgainAndStopsAtTheConsumersError(t *testing.T) {
	first := func(_ context.Context, batch []int) (int, error) { return batch[0], nil }
	for _, stream := range []pipeline.Stream[int]{
		count(3),
		pipeline.Map(count(3), pipeline.PoolConfig{}, identity),
		pipeline.Map(pipeline.Batch(count(3), pipeline.BatchConfig[int]{Size: 1}), pipeline.PoolConfig{}, first),
	} {
		for _, c := range []struct {
			err  error
			want []int
		}{{nil, []int{0, 1, 2}}, {io.EOF, []int{0}}, {nil, []int{0, 1, 2}}} {
			var got []int
			require.Equal(t, c.err, stream(t.Context(), func(n int) error {
				got = append(got, n)
				return c.err
			}))
			require.Equal(t, c.want, got)
		}
	}
}

// The panic comes in this stage or in the one before, and before or after the consumer has failed.
func TestPanicIsReportedOnceBesideTheConsumersError(t *testing.T) {
	panics := pipeline.Map(count(2), pipeline.PoolConfig{Workers: 2}, func(ctx context.Context, n int) (int, error) {
		_ = env.Sleep(env.WithoutCancel(ctx), time.Duration(1+n)*time.Second)
		if n == 1 {
			panic("bad index")
		}
		return n, nil
	})
	for _, stream := range []pipeline.Stream[int]{panics, pipeline.Map(panics, pipeline.PoolConfig{}, identity)} {
		for _, consumerErr := range []error{nil, io.EOF} {
			synctest.Test(t, func(t *testing.T) {
				err := stream(t.Context(), func(int) error { return consumerErr })
				var panicked *registry.PanicError
				require.ErrorAs(t, err, &panicked)
				require.Equal(t, 1, strings.Count(err.Error(), panicked.Error()))
				if consumerErr != nil {
					require.ErrorIs(t, err, consumerErr)
				}
			})
		}
	}
}

func TestCancelledStageRefusesValuesEvenIfItHasRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var refusal error
		source := func(_ context.Context, emit func(int) error) error {
			cancel()
			refusal = emit(1)
			return refusal
		}
		err := pipeline.Batch(source, pipeline.BatchConfig[int]{Size: 2})(ctx, func([]int) error { return nil })
		require.ErrorIs(t, err, context.Canceled)
		require.ErrorIs(t, refusal, context.Canceled)
	})
}
