package host

import (
	"context"
	"fmt"
	"math/bits"
	"slices"
	"time"

	"github.com/synodkit/synod/consensus/internal/feed"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// outFeeds is the newest version of what the replica has to tell its peers.
type outFeeds struct {
	facts feed.Feed[Signed]

	// For a released format in which a body travels inside its fact.
	own, relayed feed.Feed[wire.Whole]
	incomplete   []*heldFact
}

func (d *factDriver) loadFeeds(ctx context.Context) outFeeds {
	f := outFeeds{facts: d.gossip.feed.Load(ctx)}
	if d.family.Own != nil {
		f.own, f.relayed = d.family.Own.Load(ctx), d.family.Relayed.Load(ctx)
	}
	return f
}

// feedPeriodMin keeps a burst of decisions from dropping facts of later rounds before they are read.
const feedPeriodMin = 64

func (f *outFeeds) cut() {
	if f.own, f.relayed = f.own.Cut(), f.relayed.Cut(); f.facts.End()-f.facts.Begun() >= feedPeriodMin {
		f.facts = f.facts.Cut()
	}
}

func (h *runner) publishFeeds(tx *stm.Tx) {
	publishFeed(tx, h.gossip.feed, h.feeds.facts)
	publishFeed(tx, h.family.Own, h.feeds.own)
	publishFeed(tx, h.family.Relayed, h.feeds.relayed)
}

func publishFeed[T any](tx *stm.Tx, v *stm.Var[feed.Feed[T]], f feed.Feed[T]) {
	if v != nil && !v.Get(tx).Same(f) {
		v.Set(tx, f)
	}
}

// speak sends a fact that the rules have said or attached. It is durable by now.
func (h *runner) speak(ctx context.Context, f *heldFact, to rule.Peer) error {
	if f.view.Height != 0 && f.view.Height != h.tip.height+1 {
		return nil
	}
	if to != rule.All && int(to) < h.tip.set().Len() {
		f.signed.To = h.memberID(int(to))
	}
	addressee := f.signed.To
	if known := h.gate.find(f); known != nil {
		f = known
	} else if err := h.sign(ctx, f); err != nil {
		return err
	}
	out := f.signed
	if out.To = addressee; h.gate.epoch.Voting() {
		out.Origin = h.config.Self
	}
	if f.signed.To != "" && f.signed.To != addressee { // from now on it is repeated to all
		widened := *f
		widened.signed.To = ""
		if i := slices.Index(h.gate.held, f); i >= 0 {
			h.gate.held, h.changed.facts = slices.Clone(h.gate.held), true
			h.gate.held[i] = &widened
		}
	}
	h.relay(f, out)
	return nil
}

// sign completes a fact of the rules that the gate lacks. Those of others have their signatures.
func (h *runner) sign(ctx context.Context, f *heldFact) error {
	if rule.Peer(f.Author) == h.gate.epoch.Self {
		h.status.Stats.Signed++
		f.Signature = h.config.Sign(h.family.Format.Content(f.Fact))
		if want := h.family.SignatureBytes; want != 0 && len(f.Signature) != want {
			return fmt.Errorf("%w: Sign returned %d bytes, a signature of %s has %d", ErrConfig, len(f.Signature), h.name, want)
		}
	}
	if h.gate.outdated(f) { // the floor has passed it while it waited for the disk
		h.seal(f)
	} else {
		h.hold(ctx, f)
	}
	if size := len(f.signed.Raw); size > h.config.Limits.FactBytes {
		return fmt.Errorf("%w: %v has %d bytes, Limits.FactBytes is %d", ErrConfig, f, size, h.config.Limits.FactBytes)
	}
	return nil
}

func (h *runner) relay(f *heldFact, as Signed) {
	h.feeds.facts = h.feeds.facts.Add(as)
	if !h.relayWhole(f) {
		h.feeds.incomplete = append(h.feeds.incomplete, f)
	}
}

// relayWhole serves the feeds of a released format. It returns false if f has to wait for its body.
func (h *runner) relayWhole(f *heldFact) bool {
	if h.family.Own == nil || h.gate.outdated(f) {
		return true
	}
	var bodies [][]byte
	for _, hash := range f.signed.Bodies {
		b := h.bodies[hash]
		if b == nil || len(b.raw) == 0 {
			return false
		}
		bodies = append(bodies, b.raw)
	}
	whole := wire.NewWhole(f.signed.Raw, bodies)
	if rule.Peer(f.Author) == h.gate.epoch.Self {
		h.feeds.own = h.feeds.own.Add(whole)
	} else {
		h.feeds.relayed = h.feeds.relayed.Add(whole)
	}
	return true
}

// A replica that decides nothing for a while sends its facts again: the transport may have lost them,
// or a peer may have been too far behind to keep them. The interval is capped, so the time to recover
// does not depend on how long an outage lasted. Where a body travels inside its fact, only the
// current one is sent again, at intervals that double without limit.
const (
	repeatDoublingsMax = 2 // of the interval, which starts at three timeouts
	repeatCopiesMax    = 4 // after so many, the feeds drop what is still unread
)

func (h *runner) mayRepeat() bool {
	return len(h.gate.held) > 0 || h.earlyFacts.overflowed || h.gate.catchingUp || h.family.proves == nil
}

func (h *runner) scheduleRepeat(ctx context.Context) {
	interval := 3 * min(max(h.config.Pace.Timeout(h.gate.heightRound), time.Millisecond), 24*time.Hour)
	if h.family.RoundTime != nil {
		interval = h.family.RoundTime(h.gate.heightRound)
	}
	h.repeatAt = env.Now(ctx).Add(interval << min(h.repeats, repeatDoublingsMax))
}

func (h *runner) repeat(ctx context.Context) {
	h.repeats++
	h.scheduleRepeat(ctx)
	if !h.entered.Idle {
		h.emit(ctx, Event{Kind: EventStalled})
	}
	h.setCatchingUp(h.next != nil)
	h.replan = h.replan || h.streams != nil // see planRescue
	h.earlyFacts.dropIfFull()
	h.earlyDecisions.dropIfFull()
	h.askMembers()
	afresh := h.repeats%repeatCopiesMax == 0
	if afresh {
		h.feeds.cut()
		h.feeds.cut()
	}
	for _, f := range h.gate.held {
		again := f.signed
		again.Repeat = true
		h.feeds.facts = h.feeds.facts.Add(again)
		if len(again.Bodies) == 0 {
			h.relayWhole(f)
		}
	}
	for _, f := range h.proposals {
		if afresh && bits.OnesCount(h.repeats) == 1 && f.view.Round == h.gate.heightRound {
			h.relayWhole(f)
		}
	}
}
