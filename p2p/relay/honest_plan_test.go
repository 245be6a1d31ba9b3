package relay_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim/simnet"
)

const (
	lightest       = 10                     // the least weight of a block
	distantLatency = 150 * time.Millisecond // of the distant follower's link
	headerBytes    = 200                    // with the messages that carry a block
	launchTime     = 15 * time.Second       // at most, before the outage of a host that starts late
	redialTime     = 3 * time.Second        // mesh.Run's longest pause, and a few round trips
)

// plan has the settings of an honest network. Slot s belongs to the leader whose turn is s%leaders.
type plan struct {
	k       int
	slot    time.Duration
	latency time.Duration
	leaders int
	spread  int // every block weighs less than so many of the lightest; 1 if all weigh the same
	body    int // the bytes of each block's body
	hosts   []*host
}

// host is one machine of a plan.
type host struct {
	id      p2p.PeerID
	dial    []string
	turn    int
	weight  uint64 // of each of its blocks; 0 for a follower
	distant bool   // a follower with a single, slow link

	limits
	hostState
}

// limits are the settings that differ between hosts. Each is 0 for the default, or for no limit.
type limits struct {
	retain, queueMax, volatileMax, volatileBytesMax int
	bytesPerSecond                                  int // over all of its links
}

func (h *host) leads() bool { return h.weight > 0 }

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func within(r *rand.Rand, d time.Duration) time.Duration {
	return time.Duration(r.Int64N(int64(d) + 1))
}

func drawPlan(r *rand.Rand) plan {
	p := plan{
		k:      int(2 * math.Pow(50, max(r.Float64(), r.Float64()))), // from 2 to 99
		slot:   oneOf[time.Duration](r, 100, 250, 500, 1000, 2000) * time.Millisecond,
		spread: oneOf(r, 1, 1, 2, 4),
	}
	if r.IntN(2) == 0 { // K blocks take about as long as the relay's waits
		p.slot = max((4*time.Second+within(r, 10*time.Second))/time.Duration(p.k), 200*time.Millisecond).Round(time.Millisecond)
	}
	size := 3 + r.IntN(3)
	p.latency = time.Millisecond + within(r, min(p.slot/time.Duration(4*size), 60*time.Millisecond)) // a block crosses in a slot
	p.leaders = 2 + r.IntN(size-1)
	if p.apartMax(1) < 0 || r.IntN(10) == 0 { // a second leader could fork for good in the time that it takes to dial
		p.leaders = 1
	}
	for i, turn := range r.Perm(size) {
		h := &host{id: p2p.PeerID(rune('a' + i)), turn: turn}
		if turn < p.leaders {
			h.weight = oneOf(r, lightest, max(lightest, uint64(p.spread)*lightest*4/5))
		}
		p.hosts = append(p.hosts, h)
	}
	p.drawDialLists(r)
	return p
}

// drawDialLists connects all hosts, each link in one direction or both, and adds dead addresses.
// A host that dials no living peer so gets a list that is all dead.
func (p *plan) drawDialLists(r *rand.Rand) {
	directions := oneOf(r, []string{"up"}, []string{"down"}, []string{"both"}, []string{"up", "down", "both"})
	link := func(child, parent *host) {
		direction := oneOf(r, directions...)
		if direction != "down" {
			child.dial = append(child.dial, string(parent.id))
		}
		if direction != "up" {
			parent.dial = append(parent.dial, string(child.id))
		}
	}
	shape := oneOf(r, "star", "line", "tree", "mesh")
	for i := 1; i < len(p.hosts); i++ {
		parent := map[string]int{"star": 0, "line": i - 1, "tree": r.IntN(i), "mesh": r.IntN(i)}[shape]
		for j := range i {
			if j == parent || shape == "mesh" && r.IntN(2) == 0 {
				link(p.hosts[i], p.hosts[j])
			}
		}
	}
	if r.IntN(2) == 0 {
		distant := &host{id: "distant", distant: true}
		link(distant, oneOf(r, p.hosts...))
		p.hosts = append(p.hosts, distant)
	}
	for _, h := range p.hosts {
		if r.IntN(6) == 0 || len(h.dial) == 0 && r.IntN(2) == 0 {
			h.dial = append(h.dial, "dead")
		}
	}
}

// drawLimits draws the size of blocks, and limits for each host that are tight but leave room for the plan.
func (p *plan) drawLimits(r *rand.Rand) {
	p.body = oneOf(r, 0, 300, 4000)
	blockBytes := p.body + headerBytes
	blocksPerSecond := max(100, 4*len(p.hosts)*len(p.hosts)*int(time.Second)/int(p.slot)) // a block still crosses in a slot
	forks := p.spread * (2*p.k + 8)                                                       // the blocks of a fork that wins, and of the one that it replaces
	// A host may be stopped again while it waits for latecomers, and then gets no block between two outages.
	longestAbsence := 2*p.outageMax() + launchTime
	for _, h := range p.hosts {
		h.limits = limits{
			retain:           oneOf(r, 0, 0, p.k+int(longestAbsence/p.slot)),
			queueMax:         oneOf(r, 0, 1, 8),
			volatileMax:      oneOf(r, 0, forks),
			volatileBytesMax: oneOf(r, 0, forks*headerBytes+8*blockBytes), // only bodies are staged
			bytesPerSecond:   oneOf(r, 0, 1, 4) * blocksPerSecond * blockBytes,
		}
	}
}

// outageMax returns for how long any host may be away.
func (p *plan) outageMax() time.Duration {
	return min(time.Duration(3*p.k)*p.slot+5*time.Second, 150*p.slot)
}

// apartMax returns for how long so many leaders may be cut off. Until they have dialled again, they make
// at most K/2 blocks, and those weigh less than K others. So either side can still switch to the better chain.
func (p *plan) apartMax(leaders int) time.Duration {
	rounds := p.k / max(2, p.spread) / leaders
	return time.Duration(rounds*p.leaders)*p.slot - redialTime
}

func (p *plan) links() simnet.Config {
	delay := func(a, b p2p.PeerID) func(*rand.Rand) time.Duration {
		latency := p.latency
		if a == "distant" || b == "distant" {
			latency = distantLatency
		}
		return func(r *rand.Rand) time.Duration { return latency - within(r, latency/4) }
	}
	return simnet.Config{DelayBetween: delay, IdleTimeout: 30 * time.Second}
}

func (p *plan) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "K %d, slot %v, latency %v, bodies of %d bytes", p.k, p.slot, p.latency.Round(time.Millisecond), p.body)
	for _, h := range p.hosts {
		fmt.Fprintf(&text, "; %s (weight %d) dials %v with %+v", h.id, h.weight, h.dial, h.limits)
	}
	return text.String()
}
