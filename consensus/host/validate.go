package host

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
)

// validation is an open request for a verdict.
type validation struct {
	Validate
	fact      *heldFact // that waits for the verdict; see Admission.Checked
	since     uint64    // the applied height when it came
	notBefore time.Time
	closed    bool
}

// validationsMax bounds the open requests. Beyond it the oldest is dropped.
const validationsMax = 1 << 14

func (h *runner) requestValidation(v Validate, waiting *heldFact) {
	if slices.ContainsFunc(h.validations, func(open *validation) bool { return open.Validate == v && open.fact == waiting && !open.closed }) {
		return
	}
	if len(h.validations) >= validationsMax {
		h.validations = slices.Delete(h.validations, 0, 1)
	}
	h.validations, h.replan = append(h.validations, &validation{Validate: v, fact: waiting, since: h.tip.height}), true
}

func (h *runner) planValidations(ctx context.Context) {
	h.retryAt, h.wantsDigests = time.Time{}, false
	stuck := map[chain.Hash]bool{}
	for _, v := range h.validations {
		decided := v.Height != 0 && v.Height <= h.tip.height && !h.traits.Merges
		if v.closed = v.closed || decided || h.tip.height-v.since >= patienceHeights; !v.closed {
			if b, pending, outlook := h.locateRequest(v, stuck); outlook != positionWaits {
				h.planValidation(ctx, v, b, pending, outlook)
			}
		}
	}
	h.validations = slices.DeleteFunc(h.validations, func(v *validation) bool { return v.closed })
}

// locateRequest returns the body of a request and its ancestors. stuck collects the bodies on which
// nothing can be validated in this plan, so that a long chain of requests takes linear time.
func (h *runner) locateRequest(v *validation, stuck map[chain.Hash]bool) (b *body, pending []*body, o outlook) {
	b, height := h.need(v.Body), v.Height
	if height == 0 && b != nil && v.Parent != (chain.Hash{}) {
		height = b.Height
	}
	if o = positionWaits; !stuck[v.Parent] || b != nil && b.valid {
		pending, o = h.locate(height, v.Parent)
	}
	if b == nil {
		o = positionWaits
	}
	truthful := b == nil || b.Parent == v.Parent && b.Height == height
	if truthful && (o == positionWaits || !h.app.free()) && v.Body != h.tip.value && v.Body != (chain.Hash{}) && !h.traits.Merges {
		stuck[v.Body] = true
	}
	return b, pending, o
}

func (h *runner) planValidation(ctx context.Context, v *validation, b *body, pending []*body, outlook outlook) {
	height, parent := h.positionAfter(pending)
	switch {
	case b.malformed != nil:
		h.answer(ctx, v, b, b.malformed)
	case b.decided && !h.traits.Merges && v.Height == 0:
		v.closed = true
	case outlook == positionRuledOut:
		h.answer(ctx, v, b, fmt.Errorf("the body does not extend decision %d", h.tip.height))
	case b.Height != height || b.Parent != parent:
		h.answer(ctx, v, b, fmt.Errorf("the body is at height %d on %v instead of %d on %v", b.Height, b.Parent, height, parent))
	case (b.Token != v.Token || b.Author != authorOf(v.Token)) && h.family.isDAG():
		h.answer(ctx, v, b, fmt.Errorf("the body has token %d and author %d instead of %d and %d", b.Token, b.Author, v.Token, authorOf(v.Token)))
	case b.valid:
		h.answer(ctx, v, b, nil)
	case b.StateLag != 0 && !h.commitsToState():
		h.answer(ctx, v, b, errors.New("the body commits to a state"))
	case b.StateLag > 1 && !h.traits.Speculates: // only some replicas could check it, so their verdicts would differ
		h.answer(ctx, v, b, fmt.Errorf("the body commits to a state %d heights back instead of 1", b.StateLag))
	case b.StateLag != 0 && int(b.StateLag) <= len(pending): // its builder has applied more than this replica
	case h.lacksDigest(b):
		h.awaitDigest(b)
	case env.Now(ctx).Before(v.notBefore):
		if h.retryAt.IsZero() || v.notBefore.Before(h.retryAt) {
			h.retryAt = v.notBefore
		}
	case h.app.free():
		if state, known := h.stateFor(b); b.StateLag != 0 && (!known || state != b.State) {
			h.answer(ctx, v, b, fmt.Errorf("the body commits to state %v, this replica has %v", b.State, state))
		} else if err := h.checkEvidence(b, pending); err != nil {
			h.answer(ctx, v, b, err)
		} else {
			h.startValidation(v, b, pending)
		}
	}
}

// stateFor returns this replica's digest of the state that b commits to, if it still has it.
func (h *runner) stateFor(b *body) (chain.Hash, bool) {
	age := h.tip.height + uint64(b.StateLag) - b.Height
	if b.StateLag == 0 || age >= uint64(len(h.states)) {
		return chain.Hash{}, false
	}
	return h.states[len(h.states)-1-int(age)], true
}

func (h *runner) startValidation(v *validation, b *body, pending []*body) {
	next := h.tip.height + 1
	h.app.start("the application to validate a payload", func(ctx context.Context) (jobResult, error) {
		verdict := h.judge(ctx, next, pending, b)
		if errors.Is(verdict, ErrLocal) {
			return nil, fmt.Errorf("%s: validating height %d: %w", h.name, max(b.Height, next), verdict)
		}
		return func(ctx context.Context) error {
			if later := (*Later)(nil); errors.As(verdict, &later) {
				v.notBefore = env.Now(ctx).Add(max(later.Wait, time.Millisecond))
				return nil
			}
			if verdict == nil { // a refusal is not remembered: it may depend on the clock
				h.markValid(pending, b)
			}
			h.answer(ctx, v, b, verdict)
			return nil
		}, ctx.Err()
	})
}

func (d *factDriver) judge(ctx context.Context, next uint64, pending []*body, b *body) error {
	switch void := d.followsEpochEnd(pending); {
	case b.Void != void || void && len(b.Payload) > 0:
		return errors.New("a body must be an empty placeholder exactly if it follows the end of the epoch")
	case void:
		return nil
	case d.traits.Speculates:
		return d.config.App.(Speculator).ValidateOn(ctx, payloadsOf(pending), b.Payload)
	}
	return d.config.App.Validate(ctx, next, b.Payload)
}

func (h *runner) answer(ctx context.Context, v *validation, b *body, verdict error) {
	v.closed = true
	event := b.event(EventValidated)
	event.Err = verdict
	h.emit(ctx, event)
	if v.fact == nil {
		h.post(rule.Host, Validated{v.Token, v.Body, verdict == nil, h.batchBytes(b)})
		return
	}
	h.storeBody(h.addBody(b)) // even an invalid one is needed to replay the fact
	f := v.fact.Fact
	f.Value = v.fact.kind.checked(f.Value, verdict == nil)
	h.post(rule.Host, v.fact.kind.toRules(f))
}
