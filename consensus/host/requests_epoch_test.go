package host

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/stm"
)

type oneRequest struct{ RequestPool }

func (oneRequest) PendingRequests(context.Context, int) ([]Request, error) { return []Request{{}}, nil }

func TestRequestTimersOutlastAnEpoch(t *testing.T) {
	members, err := consensus.NewSet(consensus.Member{ID: "a", Weight: 1})
	require.NoError(t, err)
	ctx, timer := t.Context(), &requestTimer{
		config:  &Config{Requests: RequestTimeouts{time.Second, time.Second, time.Hour}},
		members: stm.NewVar(members), progress: stm.NewVar(Status{}), outboxes: newOutboxes(),
		height: stm.NewVar(uint64(0)).Get, pool: oneRequest{}, overdue: stm.NewVar(false), restarted: stm.NewVar(false),
	}
	for second, leader := range []int{0, -1, 0, -1} { // there is none between two epochs
		timer.progress.Store(ctx, Status{Voting: true, Leader: leader})
		require.NoError(t, timer.check(ctx, time.Unix(int64(second), 0)))
		require.Equal(t, second >= 2, timer.overdue.Load(ctx), "second %d", second)
	}
}

type urgentRequest struct{ RequestPool }

func (urgentRequest) PendingRequests(context.Context, int) ([]Request, error) {
	return []Request{{Urgent: true}}, nil
}

func TestUrgentRequestIsOverdueAfterBothHeightsAndTime(t *testing.T) {
	members, err := consensus.NewSet(consensus.Member{ID: "a", Weight: 1})
	require.NoError(t, err)
	for _, x := range []struct {
		pool    RequestPool
		seconds int64
		height  uint64
		overdue bool
	}{{urgentRequest{}, 6, 7, true}, {urgentRequest{}, 5, 100, false}, {urgentRequest{}, 100, 6, false}, {oneRequest{}, 100, 100, false}} {
		applied := stm.NewVar(uint64(0))
		ctx, timer := t.Context(), &requestTimer{
			config:  &Config{Requests: RequestTimeouts{time.Hour, time.Hour, time.Hour}},
			members: stm.NewVar(members), progress: stm.NewVar(Status{Voting: true}), outboxes: newOutboxes(),
			height: applied.Get, pool: x.pool, overdue: stm.NewVar(false), restarted: stm.NewVar(false),
		}
		check := func(second int64, height uint64) bool {
			applied.Store(ctx, height)
			require.NoError(t, timer.check(ctx, time.Unix(second, 0)))
			return timer.overdue.Load(ctx)
		}
		require.False(t, check(0, 0))
		require.False(t, check(1, 1))
		require.Equal(t, x.overdue, check(x.seconds, x.height), "%+v", x)
	}
}
