package logcampaign

import (
	"context"
	"time"

	"github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// The shortest election timeout, and a lease that is safe with it.
const (
	Election = time.Second
	Lease    = Election * 3 / 4
)

// Replica is one incarnation of a member. Members are the campaign's node numbers.
type Replica interface {
	Run(ctx context.Context) error
	Leader(tx *stm.Tx) (node int, known bool)
	Propose(ctx context.Context, command []byte) (index uint64, err error)
	Read(ctx context.Context) error
	Change(ctx context.Context, voters campaign.Set) error
	Transfer(ctx context.Context, to int) error
	Take(tx *stm.Tx, to int) [][]byte
	Deliver(tx *stm.Tx, from int, message []byte) error
}

// Options are drawn for each run, and again when an operator edits them.
type Options struct {
	Election, Heartbeat, Lease                         time.Duration
	MessageBytes, FlightBytes, SnapshotEvery, Trailing int
}

// Adapter makes the replicas of one run.
type Adapter struct {
	New       func(campaign.Incarnation, Options, *Machine) (Replica, error)
	Declined  error // what Propose returns for a command without effect
	Connected bool  // Run brings its own transport
}

// Campaign returns the general campaign. It leaves out twins, which a log does not tolerate.
func Campaign(system func(context.Context, *campaign.Cluster) campaign.System) campaign.Protocol {
	return campaign.Protocol{
		Sizes:     []int{1, 2, 2, 3, 3, 3, 3, 4, 5, 7},
		Tolerates: func(members int) int { return (members - 1) / 2 },
		Faults:    campaign.AllFaults &^ campaign.Twins,
		Timeout:   Election,
		New:       system,
	}
}

// Networks returns mixes of a campaign's faults, by name. In "everything", odd seeds concentrate on
// membership changes in small clusters, where every vote matters.
func Networks(p campaign.Protocol) map[string]func(seed uint64) *sim.Report {
	const crashes, partitions = campaign.Crashes, campaign.Partitions
	changes, small := p.Faults&(campaign.Reconfigurations|campaign.Replacements), p
	small.Sizes, small.Always = []int{2, 2, 3, 4}, changes|crashes
	all := map[string]func(uint64) *sim.Report{
		"everything":             func(seed uint64) *sim.Report { return [...]campaign.Protocol{p, small}[seed%2].Run(seed) },
		"quiet":                  p.Quiet(3).Run,
		"delays":                 p.Fixed(3, 0).Run,
		"crashes":                p.Fixed(3, crashes).Run,
		"partitions":             p.Fixed(5, partitions).Run,
		"crashes and partitions": p.Fixed(5, crashes|partitions).Run,
		"disks":                  p.Fixed(3, campaign.DiskErrors|campaign.DiskStalls).Run,
	}
	if changes != 0 {
		all["changes"] = p.Fixed(3, changes).Run
	}
	return all
}
