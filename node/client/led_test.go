package client_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node/client"
	"github.com/synodkit/synod/sim/simnet"
)

func leaderHint(a reply) (string, bool) { return a.Leader, a.Leader != "" }

func TestLedGetsPastAStaleHint(t *testing.T) {
	stale := func(context.Context, question) (reply, error) { return reply{Leader: "m0"}, nil }
	require.NoError(t, simulated(1, []member{silent, stale, honest}, func(ctx context.Context, _ *simnet.Net, c *client.Client[question, reply]) error {
		ctx, cancel := env.WithTimeout(ctx, 5*time.Minute)
		defer cancel()
		_, err := c.Led(ctx, question{}, leaderHint)
		return err
	}))
}

func TestLedWithoutMembers(t *testing.T) {
	_, err := (&client.Client[question, reply]{Kind: kind}).Led(t.Context(), question{}, leaderHint)
	require.ErrorContains(t, err, "members is empty")
}
