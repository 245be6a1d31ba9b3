package host

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/rule"
)

// candidate is a fact that has passed every check but that of its signature.
type candidate struct {
	*heldFact
	peer   string
	bodies []*body
}

// admission is one batch of facts on its way in.
type admission struct {
	candidates []candidate
	seen       map[string]bool // nil for a single input
	distant    []dueAt         // rounds beyond the window that got another fact
}

// ErrNotYet is what Admission.Check returns for a fact that it cannot judge yet. The host neither
// verifies nor relays the fact, and blames nobody. It keeps it within the peer's Limits.EarlyBytes,
// and asks again when Epoch.Applied or Epoch.Entered has changed.
var ErrNotYet = errors.New("consensus: the fact cannot be judged yet")

var errDropped = errors.New("of no use") // happens between correct replicas

func malformed(err error) error {
	if errors.Is(err, ErrMessage) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrMessage, err)
}

// receive handles the input of peers, and verifies the signatures of all its facts together.
func (h *runner) receive(ctx context.Context, ins []input) error {
	var batch admission
	if len(ins) > 1 {
		batch.seen = map[string]bool{}
	}
	var bodies []input
	for _, in := range ins {
		var err error
		switch in.kind {
		case factInput:
			if refusal := h.screen(&batch, in); errors.Is(refusal, errDropped) {
				h.status.Stats.Dropped++
			} else if refusal != nil {
				h.blame(ctx, in.peer, refusal)
			}
		case bodyInput:
			bodies = append(bodies, in)
		case decisionInput:
			err = h.learn(ctx, in)
		case directInput:
			h.receiveDirect(ctx, in)
		}
		if err != nil {
			return err
		}
	}
	for _, at := range batch.distant {
		h.jump(ctx, at)
	}
	err := h.admit(ctx, batch.candidates)
	for _, in := range bodies { // after the facts that name them
		h.offerBody(in.raw, in.hash)
	}
	return err
}

func (h *runner) blame(ctx context.Context, peer string, violation error) {
	h.status.Stats.Refused++
	h.config.Blame(ctx, peer, violation)
}

func (h *runner) verify(claims []consensus.Claim) (bad []int) {
	if len(claims) == 0 {
		return nil
	}
	h.status.Stats.Batches++
	h.status.Stats.Verified += uint64(len(claims))
	return h.config.Verify(claims)
}

// screen makes the checks that need no signature, cheapest first.
func (h *runner) screen(batch *admission, in input) error {
	if len(in.raw) > h.config.Limits.FactBytes {
		return fmt.Errorf("%w: fact of %d bytes, limit is %d", ErrRefused, len(in.raw), h.config.Limits.FactBytes)
	}
	w, err := h.family.Format.DecodeFact(in.raw)
	if err != nil {
		return malformed(err)
	}
	f, g := h.family.describeFact(w), h.gate
	at := dueAt{f.Epoch, f.view}
	switch {
	case g.outdated(f), len(in.bodies) == 0 && batch.seen[string(in.raw)]:
		return errDropped
	case h.forgotten(f): // its signature decides between a forgery and a loss of data
		batch.candidates = append(batch.candidates, candidate{heldFact: f, peer: in.peer})
		return nil
	case g.ahead(at):
		near := at.Height == 0 && at.epoch == g.epoch.Number+1 || at.Height != 0 && at.Height-h.tip.height-1 <= uint64(h.config.Limits.Heights)
		if near && h.earlyFacts.hold(at, earlyItem{input: in, fact: f}) {
			return nil
		}
		return errDropped
	case f.Epoch != g.epoch.Number:
		return fmt.Errorf("%w: %v: epoch %d instead of %d", ErrRefused, f, f.Epoch, g.epoch.Number)
	case f.Author >= g.epoch.Members.Len():
		return fmt.Errorf("%w: %v: no member, there are %d", ErrRefused, f, g.epoch.Members.Len())
	case g.tooFarAboveFloor(f):
		if !g.beyondWindow(f.view) {
			h.earlyFacts.hold(at, earlyItem{input: in, fact: f})
		}
		return errDropped
	case g.beyondWindow(f.view):
		if !h.earlyFacts.hold(at, earlyItem{input: in, fact: f}) {
			return errDropped
		}
		if at.Height == 0 && !slices.Contains(batch.distant, at) {
			batch.distant = append(batch.distant, at)
		}
		return nil
	case at.Height != 0 && h.next != nil: // its height is being applied
		return errDropped
	case !g.wants(f):
		if slices.ContainsFunc(f.signed.Bodies, h.lacks) {
			for _, raw := range in.bodies {
				h.offerBody(raw, nil)
			}
		}
		return errDropped
	}
	c, err := h.screenContent(f, in)
	if err == nil {
		if batch.candidates = append(batch.candidates, c); batch.seen != nil {
			batch.seen[string(in.raw)] = true
		}
	}
	return err
}

// screenContent checks the bodies that came with a fact, and makes the protocol's own check.
func (h *runner) screenContent(f *heldFact, in input) (candidate, error) {
	c := candidate{heldFact: f, peer: in.peer}
	for _, raw := range in.bodies {
		if limit := h.config.Limits.BodyBytes; len(raw) > limit {
			if slices.Contains(f.signed.Bodies, chain.HashOf(raw)) { // the sender may have a higher limit
				return c, errDropped
			}
			return c, fmt.Errorf("%w: %d bytes, limit is %d for %v with its body", ErrRefused, len(in.raw)+len(raw), len(in.raw)+limit, f)
		}
	}
	if f.kind.check != nil {
		if err := f.kind.check(h.gate.epoch, f.Fact); errors.Is(err, ErrNotYet) {
			h.earlyFacts.hold(dueAt{f.Epoch, f.view}, earlyItem{input: in, fact: f})
			return c, errDropped
		} else if err != nil {
			return c, fmt.Errorf("%w: %v: %w", ErrRefused, f, err)
		}
	}
	for _, raw := range in.bodies {
		if len(raw) == 0 {
			return c, fmt.Errorf("%w: %v came with an empty body", ErrMessage, f)
		}
		hash := chain.HashOf(raw)
		if !slices.Contains(f.signed.Bodies, hash) {
			return c, fmt.Errorf("%w: %v does not name the body of %d bytes that came with it", ErrRefused, f, len(raw))
		}
		c.bodies = append(c.bodies, h.family.decodeBody(hash, raw))
	}
	return c, nil
}

// admit verifies the candidates, and passes the good ones to the journal, the peers and the rules.
func (h *runner) admit(ctx context.Context, candidates []candidate) error {
	claims := make([]consensus.Claim, len(candidates))
	for i, c := range candidates {
		claims[i] = h.family.claim(h.memberID(c.Author), c.Fact)
	}
	bad := h.verify(claims)
	var admitted []*heldFact
	for i, c := range candidates {
		if _, forged := slices.BinarySearch(bad, i); forged {
			h.blame(ctx, c.peer, fmt.Errorf("%w: %v: signature", ErrRefused, c.heldFact))
			continue
		}
		if h.forgotten(c.heldFact) {
			return h.refuseToVote(ctx, c.view.Height)
		}
		for _, b := range c.bodies {
			h.addBody(b)
		}
		if !h.gate.wants(c.heldFact) { // because of an earlier one in the batch
			h.status.Stats.Dropped++
			continue
		}
		h.accept(ctx, c.heldFact)
		h.relay(c.heldFact, c.signed)
		h.spreadEquivocation(c.heldFact)
		admitted = append(admitted, c.heldFact)
	}
	h.record(admitted)
	return nil
}

// accept holds a verified fact of a peer, and passes it to the rules.
func (h *runner) accept(ctx context.Context, f *heldFact) {
	h.status.Stats.Admitted++
	h.hold(ctx, f)
	if f.kind.checked != nil && len(f.signed.Bodies) == 1 {
		h.requestValidation(Validate{Height: f.view.Height, Body: f.signed.Bodies[0]}, f)
		return
	}
	h.post(rule.Host, f.kind.toRules(f.Fact))
}

// seal completes a fact that has its signature.
func (h *runner) seal(f *heldFact) {
	f.Signature = bytes.Clone(f.Signature) // it may be part of a large buffer
	f.signed.Raw, f.signed.Origin = h.family.Format.EncodeFact(f.Fact), h.memberID(f.Author)
}

// hold adds an unknown fact to the gate.
func (h *runner) hold(ctx context.Context, f *heldFact) {
	h.seal(f)
	h.detectOffence(ctx, f)
	if len(h.gate.held) == 0 {
		h.scheduleRepeat(ctx)
	}
	if f.kind.links != nil {
		h.addVertex(f)
	}
	h.gate.add(f)
	h.changed.facts = true
	h.replan = h.replan || len(h.decides) > 0
	var first chain.Hash
	if len(f.signed.Bodies) > 0 {
		first = f.signed.Bodies[0]
	}
	if len(f.signed.Bodies) > 0 && !f.kind.lazy {
		h.proposals, h.replan = append(h.proposals, f), true
		for _, hash := range f.signed.Bodies {
			h.need(hash)
		}
	}
	if h.config.Events.On() {
		h.config.Events(ctx, Event{
			Kind: EventFact, Epoch: f.Epoch, Height: h.tip.height + 1, Round: f.view.Round,
			Member: f.signed.Origin, Step: f.step(), Body: first,
		})
	}
}

// jump moves the window to a distant round once a third of the weight has signed facts in it. Peers
// may have forgotten the rounds between. No signature is verified before that many are claimed.
func (h *runner) jump(ctx context.Context, at dueAt) {
	enough := func() bool {
		spoken := consensus.NewTally[bool](h.tip.set())
		for _, item := range h.earlyFacts.waiting[at] {
			spoken.Add(item.fact.Author, true)
		}
		return spoken.HasAny(consensus.OneThird)
	}
	if !enough() {
		return
	}
	var open []earlyItem
	var claims []consensus.Claim
	for _, item := range h.earlyFacts.remove(at) {
		if item.verified {
			h.earlyFacts.hold(at, item)
		} else {
			open, claims = append(open, item), append(claims, h.family.claim(h.memberID(item.fact.Author), item.fact.Fact))
		}
	}
	bad := h.verify(claims)
	for i, item := range open {
		if _, forged := slices.BinarySearch(bad, i); forged {
			h.blame(ctx, item.peer, fmt.Errorf("%w: %v: signature", ErrRefused, item.fact))
			continue
		}
		item.verified = true
		h.earlyFacts.hold(at, item)
	}
	if enough() {
		h.gate.reach(at.View)
	}
}
