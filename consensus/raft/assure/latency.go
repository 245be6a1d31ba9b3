package assure

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/logcampaign"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/sim"
)

// latencies are simulations in which each message takes one unit of time, by how many units commands and reads must take: to a majority and back, and no time
// for a read with a lease. A run fails if one of them takes more or less.
func latencies() map[string]func(seed uint64) *sim.Report {
	all := map[string]func(uint64) *sim.Report{}
	for n := 3; n <= 7; n += 2 {
		all[fmt.Sprintf("%d servers: 2 for a command, 2 for a read", n)] = latency(n, 0, 2)
		all[fmt.Sprintf("%d servers with a lease: 2 for a command, 0 for a read", n)] = latency(n, logcampaign.Lease, 0)
	}
	return all
}

func latency(servers int, lease time.Duration, read int) func(seed uint64) *sim.Report {
	c := assure.Cluster{Protocol: raft.Protocol(), Members: servers, Configure: func(_ int, c *host.Config) { c.Log.Lease = lease }}
	measure := func(ctx context.Context, n *assure.Network) error {
		return errors.Join(
			n.TimeCalls(ctx, 2, func(l *host.Log) error { _, err := l.Propose(ctx, []byte("x")); return err }),
			n.TimeCalls(ctx, read, func(l *host.Log) error { _, err := l.Read(ctx); return err }))
	}
	return func(seed uint64) *sim.Report {
		return sim.Run(seed, func(ctx context.Context) error { return c.Run(ctx, measure) })
	}
}
