package event_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/event"
	"github.com/synodkit/synod/sync/prop"
)

func TestCloseFailsTheSendsAndRecvsThatWait(t *testing.T) {
	for name, call := range map[string]func(context.Context, *event.Chan[int]) error{
		"Send": func(ctx context.Context, c *event.Chan[int]) error { return c.Send(ctx, 1) },
		"Recv": func(ctx context.Context, c *event.Chan[int]) error {
			_, err := c.Recv(ctx)
			return err
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, results := event.NewChan[int](), make(chan error, 2)
			for range cap(results) {
				go func() { results <- call(t.Context(), c) }()
			}
			synctest.Wait()
			require.Empty(t, results, name)
			require.NoError(t, stm.Do(t.Context(), func(tx *stm.Tx) error {
				c.Close(tx)
				return nil
			}))
			for range cap(results) {
				require.ErrorIs(t, <-results, prop.ErrClosed, name)
			}
		})
	}
}
