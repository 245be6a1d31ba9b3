package gasper

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
)

// heavy pads its payloads, and takes time to validate them.
type heavy struct {
	consensus.App
	bytes     int
	execution time.Duration
}

func (a heavy) PrepareOn(ctx context.Context, _ [][]byte, bytes int) ([]byte, error) {
	payload, err := a.Prepare(ctx, 0, bytes)
	return append(payload, make([]byte, a.bytes)...), err
}

func (a heavy) ValidateOn(ctx context.Context, _ [][]byte, _ []byte) error {
	return env.Sleep(ctx, a.execution)
}

func TestPayloadsThatTakeSeveralSlots(t *testing.T) {
	for name, app := range map[string]heavy{"narrow uplinks": {bytes: 48 << 10}, "slow execution": {execution: 1800 * time.Millisecond}} {
		for _, members := range []int{4, 7}[:long.N(1, 2)] {
			c := assure.Cluster{Protocol: Protocol(), Members: members, Configure: func(_ int, c *host.Config) {
				c.App = heavy{c.App, app.bytes, app.execution}
			}}
			simulate(t, c, func(ctx context.Context, n *assure.Network) error {
				began, err := env.Now(ctx), n.Throttle(ctx, app.bytes*2/5)
				for height := uint64(1); height <= uint64(long.N(3, 20)) && err == nil; height++ {
					err = n.Reach(ctx, height)
				}
				t.Logf("%s, %d members: %v", name, members, env.Since(ctx, began))
				assert.NoError(t, err, name)
				return nil
			})
		}
	}
}
