package health_test

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/stm"
)

// Readiness names the cause before its symptom, and ignores warnings.
func Example() {
	ctx, m := context.Background(), health.NewMonitor()
	m.Report(ctx, health.Condition{Kind: health.DiskFull, Cause: "3% is free", Remedy: "enlarge the disk", Warning: true})
	m.Report(ctx, health.Condition{Kind: health.NoPeers, Cause: "no peer is connected", Remedy: "check the addresses"})
	m.Report(ctx, health.Condition{Kind: health.WrongGenesis, Cause: "3 peers have another genesis", Remedy: "use theirs"})
	for _, repaired := range []health.Kind{health.WrongGenesis, health.NoPeers, health.DiskFull} {
		fmt.Println(stm.Do(ctx, m.Ready))
		m.Resolve(ctx, repaired)
	}
	// Output:
	// wrong_genesis: 3 peers have another genesis; use theirs
	// no_peers: no peer is connected; check the addresses
	// <nil>
}
