package host

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/bodies"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/consensus/host/internal/inbox"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/p2p"
)

// decider finds the decision after the tip: from the rules, from a peer's certificate, from the word of
// enough members, or from a producer that forces it. That decision does not change until it is applied,
// and all others that the decider holds are above the tip.
type decider struct {
	family  *family
	witness consensus.Weight
	gate    *gate.Gate
	bodies  *bodies.Set
	log     *decisions.Log
	early   *inbox.Early
	guard   *voteGuard
	report  *reporter
	replan  *planFlag

	decides  map[uint64]Decide // of the rules
	vouchers *consensus.Tally[chain.Hash]
	refused  *consensus.Tally[bool] // the members whose next decision did not verify
	next     *decisions.Decision    // proved, and not yet applied

	following [][]byte // what the transport has fetched after next; not verified
}

// catchUpHeightsMax is how far ahead a peer's decision may be.
const catchUpHeightsMax = 256

// decided reports whether the next decision is known.
func (c *decider) decided() bool { return c.next != nil }

// waiting reports whether decisions of the rules have not been applied yet.
func (c *decider) waiting() bool { return len(c.decides) > 0 }

// decide notes a decision of the rules. They may repeat one, but other bodies at a known height
// are a fork.
func (c *decider) decide(x Decide) error {
	if !c.family.shape.decides(len(x.Bodies)) {
		return fmt.Errorf("%w: %s decided %d bodies at height %d without Traits.Merges",
			rule.ErrBroken, c.family.name, len(x.Bodies), x.Height)
	}
	earlier, known := c.decides[x.Height]
	if d := c.log.Range().Find(x.Height); d != nil {
		earlier, known = decideOf(d), true
	} else if c.next != nil && c.next.Height == x.Height {
		earlier, known = decideOf(c.next), true
	}
	if known && !slices.Equal(earlier.Bodies, x.Bodies) {
		return fmt.Errorf("%w: height %d: %v and %v", ErrForked, x.Height, earlier.Bodies, x.Bodies)
	}
	if x.Height > c.log.Height() {
		c.decides[x.Height] = x
		c.replan.raise()
	}
	return nil
}

// certify returns the decision for a Decide, or nil while a body or a signature is missing. The
// replica's own fact is signed only once it is durable, so no certificate can outlive it.
func (c *decider) certify(x Decide) (*decisions.Decision, error) {
	d := &decisions.Decision{Decision: wire.Decision{Epoch: c.log.Tip().Epoch, Height: x.Height}}
	for _, hash := range x.Bodies {
		b := c.bodies.Get(hash)
		if b == nil || b.Raw == nil { // the bytes of a body over this replica's limit are not kept
			c.report.Waiting = fmt.Sprintf("the decided body %v", hash)
			return nil, nil
		}
		d.Decoded = append(d.Decoded, b)
		d.Bodies = append(d.Bodies, b.Raw)
	}
	if c.family.proves != nil {
		d.Proof = x.Proof
		d.Facts = c.citedFacts(x.Cites)
		// Check the certificate as a peer will, and leave out what that peer would refuse as padding.
		var err error
		if d.Facts, err = c.family.provingFacts(validatorsOf(c.log.Tip()), d); err != nil {
			c.report.Waiting = fmt.Sprintf("the certificate of its decision (%v)", err)
			return nil, nil
		}
	}
	d.Raw = c.family.Format.EncodeDecision(d.Decision)
	// Such a decision could not be decoded again; see TestDecisionThatCannotBeStoredIsNotMade.
	if len(d.Raw) > decisions.BytesMax || max(len(d.Facts), len(d.Bodies)) > wire.ListMax {
		return nil, fmt.Errorf("%w: decision %d has %d bytes, %d facts and %d bodies, limits are %d bytes and %d of each",
			rule.ErrBroken, d.Height, len(d.Raw), len(d.Facts), len(d.Bodies), decisions.BytesMax, wire.ListMax)
	}
	return d, nil
}

// citedFacts returns the held facts that the rules cite, by author. A repeated citation counts once,
// since peers refuse a certificate that has a fact twice.
func (c *decider) citedFacts(cites []Citation) (facts []wire.Fact) {
	for i, cite := range cites {
		if slices.Contains(cites[:i], cite) {
			continue
		}
		cited := c.gate.Cited(cite.key())
		facts = slices.Grow(facts, len(cited))
		for _, f := range cited {
			facts = append(facts, f.Fact)
		}
	}
	slices.SortStableFunc(facts, func(a, b wire.Fact) int { return cmp.Compare(a.Author, b.Author) })
	return facts
}

// learn takes a peer's decision if it proves the next height, and keeps one of a near height for
// later. A bad decision is the peer's fault, so learn returns an error only if this replica must stop.
func (c *decider) learn(ctx context.Context, in inbox.Input) error {
	height := c.family.Format.DecisionHeight(in.Raw)
	next := c.log.Height() + 1
	requested := in.Refusal != nil // by a call of Replica.Learn, which waits for in.Height
	known := height < next || (height == next && c.decided())
	tooFarAhead := height > next && height-next > catchUpHeightsMax
	unprovable := c.family.proves == nil // see countVoucher
	switch {
	case height == 0:
		return c.refuseDecision(ctx, in, fmt.Errorf("%w: no decision in %d bytes", ErrMessage, len(in.Raw)))
	case requested && height != in.Height:
		return c.refuseDecision(ctx, in, fmt.Errorf("%w: decision %d instead of %d", ErrRefused, height, in.Height))
	case known || tooFarAhead || unprovable:
		c.report.Stats.Dropped++
		return nil
	case height > next: // its validators are not known yet
		c.early.Hold(gate.Position{View: gate.View{Height: height}}, inbox.Item{Input: in})
		return nil
	}
	return c.learnNext(ctx, in)
}

// learnNext verifies a peer's decision of the next height, and makes it the next one to apply.
func (c *decider) learnNext(ctx context.Context, in inbox.Input) error {
	d, err := c.family.decodeDecision(in.Raw)
	if err != nil {
		return c.refuseDecision(ctx, in, err)
	}
	if err := c.family.verifyDecision(validatorsOf(c.log.Tip()), d, c.report.verify); err != nil {
		if diverged := c.countRefused(in.Member, d, err); diverged != nil {
			return diverged
		}
		return c.refuseDecision(ctx, in, err)
	}
	// A proved decision that does not fit stops the replica when it is applied. One of a later era may
	// come from a restored copy of the chain, and proves no fault in this era, so it is only refused.
	era := wire.Era(d.Epoch)
	if era > wire.Era(c.log.Tip().Epoch) && c.checkFit(d) != nil {
		err := fmt.Errorf("%w: decision %d is of era %d, and of another history", ErrRefused, d.Height, era)
		return c.refuseDecision(ctx, in, p2p.Unproven(err))
	}
	// A vote of this member that its store lacks shows a loss of data, after which it could vote twice.
	if c.hasForgottenVote(d) {
		return c.guard.refuseToVote(ctx, d.Height)
	}
	d.Learned = true
	c.next = d
	c.following = in.Following
	c.replan.raise()
	return nil
}

// hasForgottenVote reports whether a decision has a vote in this member's name that its store lacks.
func (c *decider) hasForgottenVote(d *decisions.Decision) bool {
	return slices.ContainsFunc(d.Facts, func(f wire.Fact) bool {
		return f.Author == c.guard.member && c.guard.forgotten(c.gate, c.family.describeFact(f))
	})
}

// refuseDecision reports a bad decision to the caller of Replica.Learn, or else blames its peer.
func (c *decider) refuseDecision(ctx context.Context, in inbox.Input, violation error) error {
	if in.Refusal != nil {
		c.report.refused(violation)
		in.Refusal.Store(ctx, violation)
		return nil
	}
	c.report.blame(ctx, in.Peer, violation)
	return nil
}

// countRefused returns ErrDiverged once too many members have sent a next decision that does not verify.
// A replica whose application has computed other members can verify nothing that would show it the right state.
func (c *decider) countRefused(sender consensus.ID, d *decisions.Decision, cause error) error {
	tip := c.log.Tip()
	member, known := tip.Members().Index(sender)
	// A stranger has no weight, and a decision of another era may be of another history.
	if !known || wire.Era(d.Epoch) != wire.Era(tip.Epoch) {
		return nil
	}
	if c.refused == nil {
		c.refused = consensus.NewTally[bool](tip.Members())
	}
	c.refused.Add(member, true)
	if !c.yieldsTo(c.refused.Any()) {
		return nil
	}
	return fmt.Errorf("%w: its members after height %d differ from those of a weight of %d out of %d: %v",
		ErrDiverged, c.log.Height(), c.refused.Any(), tip.Members().Total(), cause)
}

// yieldsTo reports whether this replica must take itself for the one that has diverged, if members
// of this weight disagree with it.
func (c *decider) yieldsTo(dissent consensus.Weight) bool {
	includesCorrectMember := dissent >= c.witness
	// One correct member is not enough, since it may be the one that has diverged.
	atLeastHalf := dissent >= c.log.Tip().Members().Total()-dissent
	return includesCorrectMember && atLeastHalf
}

// countVoucher accepts a decision without a proof once a correct member must have sent its bodies.
func (c *decider) countVoucher(member int, raw []byte) {
	d, err := c.family.decodeDecision(raw)
	if err != nil || !c.isBareNext(d) {
		c.report.Stats.Refused++
		return
	}
	if c.vouchers == nil {
		c.vouchers = consensus.NewTally[chain.Hash](c.log.Tip().Members())
	}
	hash := chain.HashOf(raw)
	c.vouchers.Add(member, hash)
	if c.vouchers.For(hash) >= c.witness {
		d.Learned = true
		c.next = d
		c.replan.raise()
	}
}

// isBareNext reports whether d is for the next height and its epoch, and has neither facts nor a
// proof. The protocol could verify neither.
func (c *decider) isBareNext(d *decisions.Decision) bool {
	isNext := d.Height == c.log.Height()+1 && c.family.continues(d.Epoch, c.log.Tip().Epoch)
	return isNext && len(d.Facts) == 0 && len(d.Proof) == 0
}

// force decides a body without a vote, unless its height is decided.
func (c *decider) force(b *bodies.Body) {
	if c.next == nil {
		d := wire.Decision{Epoch: c.log.Tip().Epoch, Height: c.log.Height() + 1, Bodies: [][]byte{b.Raw}}
		c.next = &decisions.Decision{Decision: d, Raw: c.family.Format.EncodeDecision(d), Decoded: []*bodies.Body{b}}
		c.replan.raise()
	}
}

// plan asks for the bodies that the rules have decided, and returns the next decision or nil.
func (c *decider) plan() (_ *decisions.Decision, err error) {
	if !c.waiting() { // as in most plans, which need not pay for the sorting
		return c.next, nil
	}
	for _, height := range slices.Sorted(maps.Keys(c.decides)) {
		needBodies(c.bodies, c.decides[height].Bodies)
	}
	if x, ok := c.decides[c.log.Height()+1]; ok && c.next == nil {
		c.next, err = c.certify(x)
	}
	return c.next, err
}

// checkFit returns an error if a decision contradicts what this replica has decided or computed.
func (c *decider) checkFit(d *decisions.Decision) error {
	if err := c.contradictsRules(d); err != nil {
		return err
	}
	height, parent := c.bodies.PositionAfter(nil)
	if err := checkBodies(d, height, parent, c.log.Digests()); err != nil {
		return err
	}
	// No quorum vouches for the state in the body of a DAG, so there the builders' weight is counted.
	dissent := c.family.shape.dissent(c.gate.Proposals(), c.bodies, c.log)
	if c.yieldsTo(dissent) {
		return fmt.Errorf("%w: by height %d, its state differs from that of a weight of %d out of %d",
			ErrDiverged, c.log.Height(), dissent, c.log.Tip().Members().Total())
	}
	return nil
}

// contradictsRules returns ErrForked if the rules have decided other bodies at the height of d.
func (c *decider) contradictsRules(d *decisions.Decision) error {
	if own, ok := c.decides[d.Height]; ok && !slices.Equal(own.Bodies, d.BodyHashes()) {
		return fmt.Errorf("%w: height %d: %v and %v", ErrForked, d.Height, own.Bodies, d.BodyHashes())
	}
	return nil
}

// checkBodies returns an error unless the bodies of a decision are at a position, and commit to the
// states that this replica has computed.
func checkBodies(d *decisions.Decision, height uint64, parent chain.Hash, digests decisions.Digests) error {
	for _, b := range d.Decoded {
		if b.Malformed != nil || b.Height != height || b.Parent != parent {
			return fmt.Errorf("%w: decision %d does not extend what was decided here", ErrForked, d.Height)
		}
		if b.Void { // a placeholder follows the end of an epoch, so this table should have ended
			return fmt.Errorf("%w: EndsEpoch was true for height %d, and Apply did not change the members",
				ErrDiverged, digests.Height)
		}
		if state, known := digests.For(b); known && state != b.State {
			return fmt.Errorf("%w: its state after height %d is %v, the quorum's is %v",
				ErrDiverged, b.Height-uint64(b.StateLag), state, b.State)
		}
	}
	return nil
}

// applied forgets the next decision, and reports whether the rules have made it too.
func (c *decider) applied() (own bool) {
	_, own = c.decides[c.next.Height]
	delete(c.decides, c.next.Height)
	c.next, c.vouchers = nil, nil
	c.refused, c.following = nil, nil
	return own
}

func (c *decider) check() error {
	if c.next != nil && c.next.Height != c.log.Height()+1 {
		return fmt.Errorf("the next decision is %d, and the tip is %d", c.next.Height, c.log.Height())
	}
	for height := range c.decides {
		if height <= c.log.Height() {
			return fmt.Errorf("decision %d waits, and the tip is %d", height, c.log.Height())
		}
	}
	return nil
}
