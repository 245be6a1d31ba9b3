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
		pool: oneRequest{}, overdue: stm.NewVar(false), restarted: stm.NewVar(false),
	}
	for second, leader := range []int{0, -1, 0, -1} { // there is none between two epochs
		require.NoError(t, setVar(ctx, timer.progress, Status{Voting: true, Leader: leader}))
		require.NoError(t, timer.check(ctx, time.Unix(int64(second), 0)))
		require.Equal(t, second >= 2, timer.overdue.Load(ctx), "second %d", second)
	}
}
