package txsubmission

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// lingering has one transaction until an instant.
type lingering struct {
	Source
	until time.Time
}

func (lingering) Urgent(*stm.Tx, uint64) bool { return false }

func (l lingering) After(tx *stm.Tx, ticket uint64) (uint64, chain.Hash, int, bool) {
	return 1, chain.Hash{1}, 10, ticket == 0 && !env.Reached(tx, l.until)
}

func TestRepetitionsBackOffAndEnd(t *testing.T) {
	var seconds []int
	s := &server{repeat: repeater{interval: repeatMin}}
	r := sim.Run(1, func(ctx context.Context) error {
		s.src = lingering{until: env.Now(ctx).Add(200 * time.Second)}
		for second := range 400 {
			b, err := stm.Query(ctx, func(tx *stm.Tx) *batch { return s.next(tx, windowMin) })
			if err != nil {
				return err
			}
			for range s.announce(ctx, b).IDs {
				seconds = append(seconds, second)
			}
			if err := env.Sleep(ctx, time.Second); err != nil {
				return err
			}
		}
		return nil
	})
	require.NoError(t, r.Err)
	require.Equal(t, []int{0, 10, 30, 70, 130, 190}, seconds)
	require.Zero(t, s.repeat.due, "an idle session has no timer")
}
