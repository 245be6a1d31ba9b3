package assure

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/adversary"
	"github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/sim"
)

// One seed of "adversary" makes short runs until either limit is reached, so that it takes about as
// long for every protocol.
const (
	attackRunsMax  = 100
	attackStepsMax = 500_000
)

// attackOrder lists the simulations that run before all others, cheapest first.
func attackOrder() []string { return []string{"proofs", "quorums", "leaders", "slow", "adversary"} }

// attacks returns the simulations of package adversary that apply to the protocol.
func (s Suite) attacks(traits host.Traits) Simulations {
	subject := adversary.Subject{Protocol: s.Protocol, FixedMembers: s.FixedMembers, Configure: s.Configure,
		Identity: func(member int, start time.Time) host.Config { return baseConfig(member, 0, start) }}
	if traits.Log {
		return Simulations{"adversary": batch(attackRunsMax, 2*attackStepsMax, subject.Terms)} // its steps are cheaper
	}
	all := Simulations{
		"proofs": proofsOfAllVersions(subject, traits.Version), "quorums": batch(4, attackStepsMax, subject.Quorums),
		"adversary": batch(attackRunsMax, attackStepsMax, subject.Rounds),
	}
	if traits.Byzantine {
		all["leaders"] = batch(2, attackStepsMax, subject.Leaders)
	}
	if !traits.Ticks { // slots do not grow
		all["slow"] = subject.Slow
	}
	return all
}

// proofsOfAllVersions also attacks the proofs of older rules, which verifiers accept for ever.
func proofsOfAllVersions(subject adversary.Subject, newest uint32) func(seed uint64) *sim.Report {
	return func(seed uint64) *sim.Report {
		report := subject.Proofs(seed)
		for version := uint32(0); version < newest && report.Err == nil; version++ {
			older := subject
			older.Configure = func(member int, c *host.Config) {
				c.Versions = host.VersionConfig{Floor: version, Ceiling: &version}
				if subject.Configure != nil {
					subject.Configure(member, c)
				}
			}
			if r := older.Proofs(seed); r.Err != nil {
				r.Err, report = fmt.Errorf("rules of version %d: %w", version, r.Err), r
			}
		}
		return report
	}
}

// batch makes several runs for each seed, and counts them among the faults.
func batch(runs uint64, steps int, run func(seed uint64) *sim.Report) func(seed uint64) *sim.Report {
	return func(seed uint64) *sim.Report {
		sum := &sim.Report{Seed: seed, Faults: map[string]int{}}
		for i := uint64(0); i < runs && sum.Steps < steps && sum.Err == nil; i++ {
			r := run(seed*runs + i)
			sum.Hash, sum.Steps, sum.Elapsed = 31*sum.Hash+r.Hash, sum.Steps+r.Steps, sum.Elapsed+r.Elapsed
			sum.Faults["runs"]++
			if r.Err != nil {
				sum.Err = fmt.Errorf("run %d: %w", i, r.Err)
			}
		}
		return sum
	}
}

// weighted returns the campaign with unequal weights and the newest rules. Member 0, which may have
// twins, weighs as much as may fail.
func weighted(p campaign.Protocol, traits host.Traits) campaign.Protocol {
	n := smallestTolerant(p)
	p.Sizes, p.Always = []int{n, n, n + 1, n + 2}, campaign.Partitions
	p.Faults &= campaign.Crashes | campaign.Losses | campaign.Twins | campaign.Reconfigurations
	p.Weigh = func(r *rand.Rand, members int) []consensus.Weight { return adversary.DrawWeights(r, traits, members) }
	p.Survives = func(total, absent, byzantine consensus.Weight) bool {
		return total-absent >= traits.Quorum(total) && byzantine <= adversary.Tolerated(traits, total)
	}
	return p
}

// members returns some nodes with the weights of the plan.
func (s *stage) members(nodes campaign.Set) []consensus.Member {
	return each(nodes.List(), func(i int) consensus.Member { return consensus.Member{ID: ID(i), Weight: s.Weight(1 << i)} })
}
