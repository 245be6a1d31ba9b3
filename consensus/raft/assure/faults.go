package assure

import (
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/logcampaign"
	"github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/sim"
)

// networks returns simulations of raft.FixedProtocol under faults, by name. "everything" draws its faults
// and its cluster size from the seed; each of the others has a fixed mix.
//
// A run fails if servers disagree, if reads and writes are not linearizable, if a connected majority
// makes no progress, if a server exits, or if traffic or memory exceeds its bound.
func networks() map[string]func(seed uint64) *sim.Report {
	all := logcampaign.Networks(fixedCampaign(func(*host.Config) {}))
	all["leases"] = fixedCampaign(func(c *host.Config) { c.Log.Lease = logcampaign.Lease }).
		Fixed(3, campaign.Crashes|campaign.Partitions|campaign.Pauses|campaign.ClockSkew).Run
	return all
}
