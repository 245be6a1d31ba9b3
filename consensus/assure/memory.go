package assure

import (
	"context"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// ErrMemory says that replicas retain more memory than a check allows.
var ErrMemory = campaign.ErrMemory

// MemoryCheck gives the lengths of the two phases of [Cluster.CheckMemory]. A length of 0 skips one.
type MemoryCheck struct {
	Heights int // to decide without faults
	Outage  int // seconds for which one member fewer than a quorum runs

	// OutageBytes, if positive, is how much each running node may grow during the outage, which then
	// need not level off. It suits a chain that grows up to a limit without finality.
	OutageBytes int

	// Each, if set, runs before each sample. It may inject messages.
	Each func(ctx context.Context, n *Network) error
}

// MemoryUsage is the live heap for each running node, in bytes, at 16 even steps of each phase.
type MemoryUsage struct{ Deciding, Outage []int }

const (
	memorySamples = 16
	memorySlack   = 8 << 10 // for each node: maps and queues settle at their largest size
	memoryKeep    = 20      // decisions
)

// CheckMemory simulates the cluster, and returns [ErrMemory] if its memory still grows in the second
// half of a phase: if all of the last quarter is more than 8 KiB per node above all of the second.
// Longer phases find smaller leaks. Growth in an outage counts only if 16 further readings confirm it,
// so that a cycle is not taken for a leak. After the outage, all members must decide again.
//
// It measures the heap of the process, and so covers rules, host, sessions, application and simulated
// disks. Nothing else may run meanwhile, such as a parallel test. Members must have equal weights, and
// keep 20 decisions unless Configure changes that.
func (c Cluster) CheckMemory(m MemoryCheck) (usage MemoryUsage, _ error) {
	if min(m.Heights, m.Outage, m.OutageBytes) < 0 || m.Heights+m.Outage == 0 {
		return usage, fmt.Errorf("%w: a memory check has %d heights, %d seconds and %d bytes; want a phase and no negative number",
			ErrSpec, m.Heights, m.Outage, m.OutageBytes)
	}
	configure := c.Configure
	c.Configure = func(node int, config *host.Config) {
		config.SnapshotEvery, config.Keep = memoryKeep/2, memoryKeep
		config.Log.SnapshotEvery, config.Log.Trailing = memoryKeep/2, memoryKeep
		if configure != nil {
			configure(node, config)
		}
	}
	run := memoryRun{MemoryCheck: m, before: liveHeap()}
	report := sim.Run(1, func(ctx context.Context) error {
		return c.Run(ctx, func(ctx context.Context, n *Network) (err error) {
			run.network = n
			if m.Heights > 0 {
				usage.Deciding, err = run.deciding(ctx)
			}
			if err == nil && m.Outage > 0 {
				usage.Outage, err = run.outage(ctx)
			}
			return err
		})
	})
	return usage, report.Err
}

type memoryRun struct {
	MemoryCheck
	network *Network
	before  int    // the heap without the cluster
	height  uint64 // that all members have reached
}

func liveHeap() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // a sync.Pool survives one collection
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

func (r *memoryRun) members() []int { return campaign.Set(1<<r.network.cluster.Members - 1).List() }

// reach goes one height at a time, so that each has the patience of Network.Reach.
func (r *memoryRun) reach(ctx context.Context, height uint64) error {
	n := r.network
	for _, traits := n.cluster.Protocol.Describe(); r.height < height; r.height++ {
		if traits.Log {
			log, err := n.Leader(ctx)
			if err == nil {
				_, err = log.Propose(ctx, []byte("x"))
			}
			if err != nil {
				return err
			}
		}
		if err := n.Reach(ctx, r.height+1, r.members()...); err != nil {
			return err
		}
		maps.DeleteFunc(n.history, func(h uint64, _ *record) bool { return h+memoryKeep < r.height })
	}
	return nil
}

func (r *memoryRun) sample(ctx context.Context, nodes int, step func(number int) error) (samples []int, err error) {
	for i := 1; i <= memorySamples && err == nil; i++ {
		if r.Each != nil {
			err = r.Each(ctx, r.network)
		}
		if err == nil {
			err = step(i)
		}
		samples = append(samples, (liveHeap()-r.before)/max(nodes, 1))
	}
	return samples, err
}

func (r *memoryRun) deciding(ctx context.Context) ([]int, error) {
	samples, err := r.sample(ctx, len(r.network.nodes), func(i int) error { return r.reach(ctx, uint64(r.Heights*i/memorySamples)) })
	if err != nil {
		return samples, err
	}
	return samples, levelsOff(samples, fmt.Sprintf("%d heights", r.Heights))
}

func (r *memoryRun) outage(ctx context.Context) ([]int, error) {
	n := r.network
	_, traits := n.cluster.Protocol.Describe()
	down := r.members()[min(max(int(traits.Quorum(consensus.Weight(n.cluster.Members))), 1), n.cluster.Members)-1:]
	if err := r.reach(ctx, 1); err != nil {
		return nil, err
	}
	if err := n.Stop(ctx, down...); err != nil {
		return nil, err
	}
	samples, err := r.sample(ctx, len(n.nodes)-len(down), func(int) error {
		return env.Sleep(ctx, time.Duration(r.Outage)*time.Second/memorySamples)
	})
	switch phase, grown := fmt.Sprintf("%d seconds without a quorum", r.Outage), slices.Max(samples)-samples[0]; {
	case err != nil:
	case r.OutageBytes == 0:
		err = r.outageLevelsOff(ctx, samples, len(n.nodes)-len(down), phase)
	case grown > r.OutageBytes:
		err = fmt.Errorf("%w: each node grew by %d bytes in %s, limit is %d: %v", ErrMemory, grown, phase, r.OutageBytes, samples)
	}
	if err != nil {
		return samples, err
	}
	return samples, r.resume(ctx)
}

// outageLevelsOff looks again, at uneven intervals, before it reports growth. A stalled replica repeats its facts and
// drops the copies in a cycle, and even steps can meet that cycle at a slowly rising point. A leak never falls back.
func (r *memoryRun) outageLevelsOff(ctx context.Context, samples []int, nodes int, phase string) error {
	grows := levelsOff(samples, phase)
	if grows == nil {
		return nil
	}
	unit := time.Duration(r.Outage) * time.Second / (memorySamples * memorySamples * memorySamples / 2) // all take about one step
	later, err := r.sample(ctx, nodes, func(i int) error { return env.Sleep(ctx, time.Duration(i)*unit) })
	if err != nil || levelsOff(slices.Concat(samples, later), phase) == nil {
		return err
	}
	return grows
}

// resume ends the outage, and waits for decisions that no member had before.
func (r *memoryRun) resume(ctx context.Context) error {
	if err := r.network.Start(ctx); err != nil {
		return err
	}
	highest, err := stm.Query(ctx, func(tx *stm.Tx) uint64 {
		return slices.Max(each(r.members(), func(i int) uint64 { return r.network.Replica(tx, i).Height(tx) }))
	})
	if err != nil {
		return err
	}
	return r.reach(ctx, max(highest, r.height)+3)
}

func levelsOff(samples []int, phase string) error {
	const quarter = memorySamples / 4
	if grown := slices.Min(samples[3*quarter:]) - slices.Max(samples[quarter:2*quarter]); grown > memorySlack {
		return fmt.Errorf("%w: each node grew by %d bytes in the second half of %s, limit is %d: %v", ErrMemory, grown, phase, memorySlack, samples)
	}
	return nil
}
