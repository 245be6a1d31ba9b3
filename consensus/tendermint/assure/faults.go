package assure

import (
	"github.com/synodkit/synod/internal/campaign"
	"github.com/synodkit/synod/sim"
)

// Networks returns simulations of validators under faults, by name. "operational faults" draws its
// faults and its cluster size from the seed; each of the others has a fixed mix.
//
// A run fails if two correct validators decide differently, if a connected quorum makes no progress,
// if a correct validator is blamed or exits, or if traffic or memory exceeds its bound.
func Networks() map[string]func(seed uint64) *sim.Report {
	const (
		crashes, partitions = campaign.Crashes, campaign.Partitions
		disks, twins        = campaign.DiskErrors | campaign.DiskStalls, campaign.Twins
	)
	return map[string]func(uint64) *sim.Report{
		"operational faults":     operational().Run,
		"delays":                 fixed(4, 0).Run,
		"crashes":                fixed(4, crashes).Run,
		"partitions":             fixed(5, partitions).Run,
		"disks":                  fixed(4, crashes|disks).Run,
		"disks and all":          fixed(4, crashes|partitions|disks|twins).Run,
		"crashes and partitions": fixed(7, crashes|partitions).Run,
		"twins":                  fixed(4, twins).Run,
		"twins and all":          fixed(4, crashes|partitions|twins).Run,
		"two sides":              fixed(5, partitions|twins).Run,
		"three with one key":     fixed(7, partitions|twins).Run,
	}
}

// operational is the general campaign. It leaves out replacements, since a key must not come back
// with an empty store.
func operational() campaign.Protocol {
	return campaign.Protocol{
		Sizes:     []int{1, 2, 3, 4, 4, 4, 4, 4, 4, 4, 5, 7},
		Tolerates: func(validators int) int { return (validators - 1) / 3 },
		Faults:    campaign.AllFaults &^ campaign.Replacements,
		Timeout:   timeout,
		Bound:     100 * timeout,
		New:       systemWith(nil),
	}
}

func fixed(validators int, faults campaign.Faults) campaign.Protocol {
	p := operational()
	p.Sizes, p.Faults, p.Always = []int{validators}, 0, faults
	return p
}
