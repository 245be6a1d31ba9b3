package campaign

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/sim/simnode"
)

// Faults is a set of kinds of fault.
type Faults uint32

// The kinds of fault.
const (
	Crashes          Faults = 1 << iota // one node or several at once are killed or lose power
	Partitions                          // isolated nodes, two sides, links that fail one way
	Pauses                              // a node's tasks freeze while its clock runs on
	DiskStalls                          // a disk completes nothing until it is repaired
	DiskErrors                          // a write fails; the node may exit and is restarted
	EditedOptions                       // a node restarts with Incarnation.Edit set
	Losses                              // up to f members never return
	Reconfigurations                    // membership changes, which other faults interrupt
	Replacements                        // removed members are replaced by empty nodes of the same number
	LimitedBandwidth                    // Plan.BytesPerSecond
	LargePayloads                       // Plan.PayloadBytes
	LargeStates                         // Plan.StateBytes
	ClockSkew                           // Plan.Clocks
	SparseTopology                      // Plan.Peers
	Twins                               // Plan.Twins

	// AllFaults is every kind that shows under constant requests.
	AllFaults Faults = 1<<iota - 1

	// LostMessages loses the next message on some links of a node. It suits quiet episodes.
	LostMessages = AllFaults + 1
)

// String lists the names of the kinds, which are also the keys of sim.Report.Faults.
func (f Faults) String() string {
	all := [...]string{
		"crash", "partition", "pause", "disk stall", "disk error", "edited options", "loss",
		"reconfiguration", "replacement", "limited bandwidth", "large payloads", "large state",
		"clock skew", "sparse topology", "twins", "lost message",
	}
	var names []string
	for _, i := range Set(f).List() {
		names = append(names, all[i])
	}
	return strings.Join(names, ", ")
}

// Has reports whether f includes a kind.
func (f Faults) Has(kind Faults) bool { return f&kind != 0 }

// Plan is what a seed fixes for a whole run. Nodes are numbered members first, then spares, then
// twins.
type Plan struct {
	Faults  Faults
	Members int // in the first configuration
	Spares  int // run from the start and may be added later
	Twins   int // further nodes with node 0's identity, which makes it Byzantine

	Weights []consensus.Weight // of the members; nil: 1 each

	Latency        time.Duration // one way; a message takes up to twice this
	BytesPerSecond int           // of each direction of a link; 0 is unlimited
	PayloadBytes   int           // of a transaction
	StateBytes     int           // with which the adapter pads its snapshots
	Clocks         []simnode.Clock
	Peers          []Set // of each node; symmetric
}

// Sizes are large relative to the bandwidth, not in absolute terms, which keeps a seed cheap. On a
// limited link a large state takes one to four timeouts.
const (
	smallPayload = 16
	largePayload = 2 << 10
	largeState   = 128 << 10
)

// Nodes returns the number of nodes of all kinds.
func (p Plan) Nodes() int { return p.Members + p.Spares + p.Twins }

// Weight returns what some nodes weigh together.
func (p Plan) Weight(nodes Set) (sum consensus.Weight) {
	if p.Weights == nil {
		return consensus.Weight(nodes.Len())
	}
	for _, i := range nodes.List() {
		sum += p.Weights[i]
	}
	return sum
}

// Identity returns the node whose key and name a node uses: 0 for a twin, otherwise its own number.
func (p Plan) Identity(node int) int {
	if node >= p.Members+p.Spares {
		return 0
	}
	return node
}

// Byzantine reports whether a node shares its identity with another.
func (p Plan) Byzantine(node int) bool { return p.Twins > 0 && p.Identity(node) == 0 }

// String describes the plan for a failure report.
func (p Plan) String() string {
	s := fmt.Sprintf("%d members, %d spares, %d twins, latency %v, %d bytes/s; faults: %v",
		p.Members, p.Spares, p.Twins, p.Latency, p.BytesPerSecond, p.Faults)
	if p.Weights != nil {
		s += fmt.Sprint("; weights: ", p.Weights)
	}
	if p.Faults.Has(SparseTopology) {
		s += fmt.Sprint("; peers: ", p.Peers)
	}
	if p.Faults.Has(ClockSkew) {
		s += fmt.Sprint("; clocks: ", p.Clocks)
	}
	return s
}

func (p Protocol) plan(r *rand.Rand) Plan {
	mix := Faults(r.Uint32()) | Faults(r.Uint32())&(Crashes|Partitions)
	plan := Plan{
		Faults:       mix&p.Faults | p.Always,
		Members:      p.Sizes[r.IntN(len(p.Sizes))],
		Latency:      p.Timeout / time.Duration(10+r.IntN(20)),
		PayloadBytes: smallPayload,
	}
	if !p.toleratesTwins(plan.Members) {
		plan.Faults &^= Twins
	}
	if plan.Faults.Has(Twins) {
		plan.Twins = 1 + r.IntN(2)
	}
	if p.Weigh != nil {
		plan.Weights = p.Weigh(r, plan.Members)
	} else if plan.Faults.Has(Reconfigurations) {
		plan.Spares = r.IntN(3)
	}
	if plan.Faults.Has(LimitedBandwidth) {
		plan.BytesPerSecond = int(largeState * time.Second / (p.Timeout << r.IntN(3)))
	}
	if plan.Faults.Has(LargePayloads) {
		plan.PayloadBytes = largePayload
	}
	if plan.Faults.Has(LargeStates) {
		plan.StateBytes = largeState
	}
	plan.Clocks = make([]simnode.Clock, plan.Nodes())
	scale := cmp.Or(float64(p.Skew)/float64(2*p.Timeout), 1)
	for i := range plan.Clocks {
		if plan.Faults.Has(ClockSkew) && r.IntN(2) == 0 {
			plan.Clocks[i] = simnode.Clock{
				Skew:     time.Duration((4*r.Float64() - 2) * float64(p.Timeout) * scale),
				DriftPPM: int64(float64(r.Int64N(2001)-1000) * scale),
			}
		}
	}
	for { // until the honest nodes need no Byzantine one to reach each other
		plan.Peers = topology(r, plan.Nodes(), plan.Faults.Has(SparseTopology))
		if plan.Twins == 0 || plan.connected(firstNodes(plan.Members+plan.Spares)&^1) {
			return plan
		}
	}
}

// topology returns a full mesh, or a ring with a few chords.
func topology(r *rand.Rand, nodes int, sparse bool) []Set {
	peers, ring := make([]Set, nodes), r.Perm(nodes)
	for i, a := range ring {
		for j, b := range ring[:i] {
			if !sparse || i-j == 1 || i-j == nodes-1 || r.IntN(2*nodes) == 0 {
				peers[a] |= 1 << b
				peers[b] |= 1 << a
			}
		}
	}
	return peers
}

// connected reports whether the nodes reach each other without the help of any other node.
func (p Plan) connected(nodes Set) bool {
	reached := nodes & -nodes
	for before := Set(0); reached != before; {
		before = reached
		for _, i := range before.List() {
			reached |= p.Peers[i] & nodes
		}
	}
	return reached == nodes
}
