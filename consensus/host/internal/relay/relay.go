package relay

import (
	"context"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/consensus/internal/feed"
	"github.com/synodkit/synod/stm"
)

// Relay is the newest version of what a replica has to send.
type Relay struct {
	out   *stm.Var[feed.Feed[gate.Signed]]
	facts feed.Feed[gate.Signed]
	gate  *gate.Gate
}

const (
	// periodMin keeps a burst of decisions from dropping facts of later rounds before they are read.
	periodMin = 64
	// copiesMax is the number of repetitions after which the feed drops what is still unread.
	copiesMax = 4
)

// New returns a relay that continues the feed, so that its readers' cursors stay valid.
func New(ctx context.Context, out *stm.Var[feed.Feed[gate.Signed]]) *Relay {
	return &Relay{out: out, facts: out.Load(ctx)}
}

// BeginEpoch names the epoch's facts, which the relay only reads.
func (r *Relay) BeginEpoch(g *gate.Gate) { r.gate = g }

// Send adds a fact to the feed.
func (r *Relay) Send(f gate.Signed) { r.facts = r.facts.Add(f) }

// SpreadEquivocation sends both facts to all peers if f is its author's second in a view. Those that hear
// the author would otherwise get the other one only with the repair, and wait for it until then.
func (r *Relay) SpreadEquivocation(f *gate.Fact, self consensus.ID) {
	if pair := r.gate.Siblings(f); len(pair) == gate.SlotValuesMax {
		for _, version := range pair {
			r.Send(gate.Signed{Raw: version.Signed.Raw, Origin: self})
		}
	}
}

// Repeat sends the held facts again, for the nth time since the last decision.
func (r *Relay) Repeat(n uint) {
	if n%copiesMax == 0 {
		r.Cut()
	}
	for _, f := range r.gate.Held() {
		again := f.Signed
		again.Repeat = true
		r.Send(again)
	}
}

// Cut lets the feed forget what preceded the previous cut. Call it after each decision.
func (r *Relay) Cut() {
	if r.facts.End()-r.facts.Begun() >= periodMin {
		r.facts = r.facts.Cut()
	}
}

// Publish shows readers what has been sent.
func (r *Relay) Publish(tx *stm.Tx) {
	if !r.out.Get(tx).Same(r.facts) {
		r.out.Set(tx, r.facts)
	}
}
