package campaign

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/store"
)

// Protocol describes a protocol to the campaign.
type Protocol struct {
	Sizes     []int                 // of the first configuration; repeat one to make it likelier
	Tolerates func(members int) int // f: how many members may fail without stopping the others
	Faults    Faults                // from which each seed draws its mix
	Always    Faults                // in every mix

	// NoTwins, if set, reports that so many members tolerate a crash at most, and no Byzantine member.
	NoTwins func(members int) bool

	// Weigh, if set, draws the weights of the first members, and there are no spares. Survives then says
	// whether members make progress without some of their weight, of which some is Byzantine.
	Weigh    func(r *rand.Rand, members int) []consensus.Weight
	Survives func(total, absent, byzantine consensus.Weight) bool

	// Stepwise says that voters change one at a time, in an order of the protocol's choice.
	Stepwise bool

	// Timeout is the protocol's election or round timeout. Latencies, bandwidth, the client's rate
	// and the duration of faults are scaled to it.
	Timeout time.Duration

	Bound    time.Duration // within which progress is required; default 60 timeouts
	Skew     time.Duration // the largest error of a clock at the start, which also scales drift; default 2 timeouts
	Episodes int           // default 3

	// QuietEpisodes come before the others. In each, the nodes must recover without new requests.
	QuietEpisodes int

	// New builds the adapter for one run, before any node starts.
	New func(ctx context.Context, c *Cluster) System
}

func (p Protocol) toleratesTwins(members int) bool {
	return p.Tolerates(members) > 0 && (p.NoTwins == nil || !p.NoTwins(members))
}

// System is the adapter of one run. It reports to the oracles through the methods of [Cluster].
type System struct {
	// Run runs a node on its simulated machine until that crashes. Returning fails the run, except
	// after an injected disk error or with [ErrEditRefused].
	Run func(ctx context.Context, in Incarnation) error

	// Down, if set, is called after a node has crashed or exited.
	Down func(ctx context.Context, node int) error

	// Link, if set, is called when one direction of a link fails or is repaired. Adapters that use
	// [Network] do not need it.
	Link func(ctx context.Context, from, to int, up bool) error

	// Lose, if set, loses the next message in one direction of a link. [Network] does that itself.
	Lose func(ctx context.Context, from, to int) error

	// Submit offers a transaction to a running node. A nil result means that the node accepted it
	// and owes a decision or a rejection. ctx ends after four timeouts. Calls may overlap.
	Submit func(ctx context.Context, node int, transaction []byte) error

	// Reconfigure makes one attempt to change the members, and returns nil once a quorum of them
	// can go on without anybody else. After an error the change may still take effect. ctx ends
	// after twenty timeouts. Calls do not overlap. It is required for Reconfigurations.
	Reconfigure func(ctx context.Context, members Set) error

	// Recovered, if set, replaces the oracles of progress. After each repair it must return nil within
	// the bound. next is the number of the first transaction that is submitted after the repair.
	Recovered func(ctx context.Context, healthy Set, next int) error

	// AtRest is to a quiet episode what Recovered is to the others.
	AtRest func(ctx context.Context, healthy Set, next int) error

	// Explain, if set, returns what the nodes wait for. It is appended to an [ErrNoProgress].
	Explain func(ctx context.Context) string

	// Budget returns how many bytes all nodes together may have sent so far.
	Budget func(Usage) int

	// MemoryBytes is how much may be reachable from what a node passed to [Cluster.Track].
	MemoryBytes int
}

// Incarnation is one start of a node.
type Incarnation struct {
	Node    int
	Store   store.Store
	Joining bool       // a spare or a replacement: it was not in the first configuration
	Edit    *rand.Rand // if not nil, the adapter draws edits of the node's options from it
}

// ErrEditRefused is what System.Run wraps when a node rightly refuses to start with edited options.
// The node is then restarted with its usual ones.
var ErrEditRefused = errors.New("campaign: edited options refused")

// Usage is what a run has done so far.
type Usage struct {
	Timeouts     int // elapsed time, rounded up
	Decisions    int // indexes decided
	DecidedBytes int // of their values
	Recoveries   int // times that a node restarted, resumed, reconnected or was asked to join

	SentBytes   int
	BudgetShare float64 // the largest share of the budget that was used at any time
	MemoryShare float64 // the same for System.MemoryBytes
}

// Run runs one seed.
func (p Protocol) Run(seed uint64) *sim.Report {
	report, _ := p.Measure(seed)
	return report
}

// Measure is like Run, but takes options for the simulator and also returns the final usage.
func (p Protocol) Measure(seed uint64, opts ...sim.Option) (*sim.Report, Usage) {
	var usage Usage
	report := sim.Run(seed, func(ctx context.Context) error {
		c := newCluster(ctx, p, seed)
		err := c.run(ctx)
		usage = c.usage
		return err
	}, opts...)
	return report, usage
}

// Fixed returns the campaign with one size and one mix of faults for all seeds.
func (p Protocol) Fixed(members int, faults Faults) Protocol {
	p.Sizes, p.Faults, p.Always = []int{members}, 0, faults
	return p
}
