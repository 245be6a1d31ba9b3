package relay

import (
	"context"
	"fmt"
	"math/bits"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/bodies"
	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/consensus/internal/feed"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/stm"
)

// Feeds are where a relay publishes. Own and Relayed are as in wire.Options, and usually nil.
type Feeds struct {
	Facts        *stm.Var[feed.Feed[gate.Signed]]
	Own, Relayed *stm.Var[feed.Feed[wire.Whole]]
}

// Relay is the newest version of what a replica has to send.
type Relay struct {
	out          Feeds
	facts        feed.Feed[gate.Signed]
	own, relayed feed.Feed[wire.Whole]
	incomplete   []*gate.Fact // they wait for their bodies

	gate *gate.Gate
	self int
	body func(chain.Hash) *bodies.Body
}

const (
	// periodMin keeps a burst of decisions from dropping facts of later rounds before they are read.
	periodMin = 64
	// copiesMax is the number of repetitions after which the feeds drop what is still unread.
	copiesMax = 4
)

// New returns a relay that continues the feeds, so that their readers' cursors stay valid.
func New(ctx context.Context, out Feeds) *Relay {
	r := &Relay{out: out, facts: out.Facts.Load(ctx)}
	if out.Own != nil {
		r.own, r.relayed = out.Own.Load(ctx), out.Relayed.Load(ctx)
	}
	return r
}

// BeginEpoch names the epoch's facts and bodies, which the relay only reads, and this member's number.
func (r *Relay) BeginEpoch(g *gate.Gate, body func(chain.Hash) *bodies.Body, self int) {
	r.gate, r.body, r.self = g, body, self
}

// Send adds a fact to the feeds, with the origin and the addressee of as.
func (r *Relay) Send(f *gate.Fact, as gate.Signed) {
	r.facts = r.facts.Add(as)
	if !r.sendWhole(f) {
		r.incomplete = append(r.incomplete, f)
	}
}

// Forward sends another member's fact once more, without its bodies.
func (r *Relay) Forward(as gate.Signed) { r.facts = r.facts.Add(as) }

// SpreadEquivocation sends both facts to all peers if f is its author's second in a view. Those that hear
// the author would otherwise get the other one only with the repair, and wait for it until then.
func (r *Relay) SpreadEquivocation(f *gate.Fact, self consensus.ID) {
	if pair := r.gate.Siblings(f); len(pair) == gate.SlotValuesMax {
		for _, version := range pair {
			r.Forward(gate.Signed{Raw: version.Signed.Raw, Origin: self})
		}
	}
}

// SendCompleted sends the facts whose bodies have arrived since.
func (r *Relay) SendCompleted() { r.incomplete = slices.DeleteFunc(r.incomplete, r.sendWhole) }

// sendWhole serves the feeds of a released format. It returns false if f has to wait for its body.
func (r *Relay) sendWhole(f *gate.Fact) bool {
	if r.out.Own == nil || r.gate.Outdated(f) {
		return true
	}
	var raws [][]byte
	for _, hash := range f.Signed.Bodies {
		b := r.body(hash)
		if b == nil || len(b.Raw) == 0 {
			return false
		}
		raws = append(raws, b.Raw)
	}
	whole := wire.NewWhole(f.Signed.Raw, raws)
	if f.Author == r.self {
		r.own = r.own.Add(whole)
	} else {
		r.relayed = r.relayed.Add(whole)
	}
	return true
}

// Repeat sends the held facts again, for the nth time since the last decision. Where a body travels
// inside its fact, only the current one is sent again, at intervals that double without limit.
func (r *Relay) Repeat(n uint) {
	afresh := n%copiesMax == 0
	if afresh {
		r.Cut()
		r.Cut()
	}
	for _, f := range r.gate.Held() {
		again := f.Signed
		again.Repeat = true
		r.facts = r.facts.Add(again)
		if len(again.Bodies) == 0 {
			r.sendWhole(f)
		}
	}
	for _, f := range r.gate.Proposals() {
		if afresh && bits.OnesCount(n) == 1 && f.View.Round == r.gate.Round() {
			r.sendWhole(f)
		}
	}
}

// Cut lets the feeds forget what preceded the previous cut. Call it after each decision.
func (r *Relay) Cut() {
	r.own, r.relayed = r.own.Cut(), r.relayed.Cut()
	if r.facts.End()-r.facts.Begun() >= periodMin {
		r.facts = r.facts.Cut()
	}
}

// Publish shows readers what has been sent.
func (r *Relay) Publish(tx *stm.Tx) {
	publishFeed(tx, r.out.Facts, r.facts)
	publishFeed(tx, r.out.Own, r.own)
	publishFeed(tx, r.out.Relayed, r.relayed)
}

func publishFeed[T any](tx *stm.Tx, v *stm.Var[feed.Feed[T]], f feed.Feed[T]) {
	if v != nil && !v.Get(tx).Same(f) {
		v.Set(tx, f)
	}
}

// Check returns an error if an invariant is broken.
func (r *Relay) Check() error {
	for _, f := range r.incomplete {
		if r.out.Own == nil || len(f.Signed.Bodies) == 0 {
			return fmt.Errorf("relay: %v is held back and needs no body", f)
		}
	}
	return nil
}
