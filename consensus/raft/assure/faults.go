package assure

import (
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/internal/campaign"
	"github.com/synodkit/synod/sim"
)

// Networks returns simulations of clusters under faults, by name. "everything" draws its faults and
// its cluster size from the seed; each of the others has a fixed mix.
//
// A run fails if servers disagree, if reads and writes are not linearizable, if a connected majority
// makes no progress, if a server exits, or if traffic or memory exceeds its bound.
func Networks() map[string]func(seed uint64) *sim.Report {
	const crashes, partitions = campaign.Crashes, campaign.Partitions
	leases := fixed(3, crashes|partitions|campaign.Pauses|campaign.ClockSkew)
	leases.New = systemWith(func(c *raft.Config) { c.Lease = leaseTime })
	return map[string]func(uint64) *sim.Report{
		"everything":             everything,
		"delays":                 fixed(3, 0).Run,
		"crashes":                fixed(3, crashes).Run,
		"partitions":             fixed(5, partitions).Run,
		"crashes and partitions": fixed(5, crashes|partitions).Run,
		"disks":                  fixed(3, campaign.DiskErrors|campaign.DiskStalls).Run,
		"leases":                 leases.Run,
		"changes":                fixed(3, campaign.Reconfigurations|campaign.Replacements).Run,
	}
}

// operational is the general campaign. It leaves out twins, which Raft does not tolerate.
func operational() campaign.Protocol {
	return campaign.Protocol{
		Sizes:     []int{1, 2, 2, 3, 3, 3, 3, 4, 5, 7},
		Tolerates: func(members int) int { return (members - 1) / 2 },
		Faults:    campaign.AllFaults &^ campaign.Twins,
		Timeout:   election,
		New:       systemWith(func(*raft.Config) {}),
	}
}

// everything runs the general campaign. Odd seeds concentrate on membership changes in small
// clusters, where every server's vote matters.
func everything(seed uint64) *sim.Report {
	p := operational()
	if seed%2 == 1 {
		p.Sizes, p.Always = []int{2, 2, 3, 4}, campaign.Reconfigurations|campaign.Replacements|campaign.Crashes
	}
	return p.Run(seed)
}

func fixed(members int, faults campaign.Faults) campaign.Protocol {
	p := operational()
	p.Sizes, p.Faults, p.Always = []int{members}, 0, faults
	return p
}
