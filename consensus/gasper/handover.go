package gasper

import (
	"cmp"
	"maps"
	"math/bits"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// Members go on making blocks after one that changes the members, but certify none of those. They sign a
// handover instead, and the first block of their successors adopts the bodies. Several handovers may get a
// certificate, so that block also says which one counts.

// handover is what members sign together with the block that ends their epoch.
type handover struct {
	Height    uint64 // of the checkpoint that they have finalized, at or after that block
	Body      chain.Hash
	Penalties []penalty // under which they did
}

// handoverVote returns the value of a finality vote. The hashed bytes are longer than those of a
// block's root, so the vote cannot pass for that of a descendant.
func (p *protocol) handoverVote(last root, h handover) root {
	return chain.HashOf(p.codec.Append(last[:], h))
}

// adoption is the content of a block of formAdoption.
type adoption struct {
	Handover   handover
	Signed     uint64 // the slot of the signatures
	Signatures []signature
	Bodies     []chain.Hash // from host.Epoch.First on
}

type signature struct {
	Member uint32 // of the epoch before
	Bytes  []byte
}

// inheritance is the handover with which this replica has applied the last block of the epoch before.
type inheritance struct {
	handoverProof
	predecessors *consensus.Set
}

// inheritanceOf returns nil if the epoch has a decision, or did not begin with a handover.
func (p *protocol) inheritanceOf(e host.Epoch) *inheritance {
	decoded, _ := p.codec.Decode(e.Handover)
	x, _ := decoded.(handoverProof)
	if set, err := consensus.NewSet(x.Members...); len(x.Members) > 0 && err == nil {
		return &inheritance{x, set}
	}
	return nil
}

// awaitsAdoption reports whether only an adoption can follow a block.
func (c beaconChain) awaitsAdoption(e *entry) bool {
	return c.inherited != nil && e.Slot == 0 && e.Height < c.setup.First
}

// bindingSlots is for how long an adoption must reach the handover's checkpoint. It is finite because
// all members may have lost the bodies, as in a restore from a backup.
func (p *protocol) bindingSlots() uint64 { return 8 * max(p.slots, defaultSlots) }

// reachesCheckpoint reports whether the adopted bodies include all that the predecessors have finalized.
func (c beaconChain) reachesCheckpoint(a adoption) bool {
	if a.Handover.Height < c.setup.First {
		return true
	}
	i := a.Handover.Height - c.setup.First
	return i < uint64(len(a.Bodies)) && a.Bodies[i] == a.Handover.Body
}

// certified reports whether a majority of the predecessors have signed the adoption's handover.
func (c beaconChain) certified(a adoption) bool {
	before := c.setup
	before.Number, before.Members = before.Number-1, c.inherited.predecessors
	value := c.handoverVote(c.inherited.Proof.Block.root(), a.Handover)
	var votes []rule.Fact[uint64, root]
	var signers memberSet
	for _, s := range a.Signatures {
		member := rule.Peer(s.Member)
		if member >= rule.Peer(before.Members.Len()) || signers.has(member) {
			return false
		}
		signers, votes = signers.with(member), append(votes, rule.Fact[uint64, root]{Author: member, Slot: a.Signed, Value: value, Proof: s.Bytes})
	}
	return beaconChain{setup: before}.isMajority(signers) && c.finalityKind.Authentic(before, votes...)
}

// inheritedState returns the first state of the new members. Each key keeps its inactivity score, and
// has lost the same share of its stake.
func (c beaconChain) inheritedState(h handover) beaconState {
	state, before := c.genesis().State, c.inherited.predecessors
	for i, p := range h.Penalties[:min(len(h.Penalties), before.Len())] {
		member, stays := c.setup.Members.Index(before.At(i).ID)
		if !stays || p == (penalty{}) {
			continue
		}
		if state.Leak.Penalties == nil {
			state.Leak.Penalties = make([]penalty, c.setup.Members.Len())
		}
		was := stakeIn(before, i)
		high, low := bits.Mul64(min(p.Lost, was-1), c.stake(member))
		p.Lost, _ = bits.Div64(high, low, was)
		state.Leak.Penalties[member] = p
	}
	return state
}

// standIns returns the blocks between a parent and a block that adopts these bodies after it.
func (p *protocol) standIns(parent *entry, state beaconState, bodies []chain.Hash) (path tree) {
	if len(bodies) == 0 {
		return nil
	}
	b := block{State: p.stateHash(state), Attestations: string(p.codec.Append(nil, adoptedMark(true)))}
	for _, body := range bodies[:len(bodies)-1] {
		b.Height, b.Parent, b.Body = parent.Height+1, parent.Root, body
		parent = &entry{block: b, Root: b.root(), State: state, Status: imported}
		path = append(path, parent)
	}
	return path
}

// adopting returns the block of an adoption on an anchor. Its state stays in epoch 0, which makes the block
// the checkpoint of its own epoch, and saves each handover one epoch.
func (c beaconChain) adopting(anchor *entry, slot uint64, a adoption, state beaconState) entry {
	bodies := a.Bodies[anchor.Height+1-c.setup.First:]
	b := block{
		Slot: slot, Height: anchor.Height + uint64(len(bodies)), Parent: anchor.Root,
		State: c.stateHash(state), Attestations: string(c.codec.Append(nil, a)),
	}
	if path := c.standIns(anchor, state, bodies); len(path) > 0 {
		b.Parent = path[len(path)-1].Root
	}
	if len(bodies) > 0 {
		b.Body = bodies[len(bodies)-1]
	}
	return entry{block: b, Root: b.root(), State: state, Adopted: bodies}
}

// checkAdoption is transition for a block of formAdoption.
func (c beaconChain) checkAdoption(anchor *entry, b block) (_ entry, valid bool) {
	decoded, _ := c.codec.Decode([]byte(b.Attestations))
	a, ok := decoded.(adoption)
	state := anchor.State
	switch {
	case !ok || len(a.Bodies) > payloadsMax || b.Slot < max(a.Signed, 1):
		return entry{}, false
	case anchor.form() == formAdopted: // a part of an adoption is applied, which has settled the state
		valid = c.setup.First+uint64(len(a.Bodies)) > anchor.Height+1
	case c.awaitsAdoption(anchor):
		valid = (c.reachesCheckpoint(a) || b.Slot-a.Signed > c.bindingSlots()) && c.certified(a)
		state = c.inheritedState(a.Handover)
	}
	if !valid {
		return entry{}, false
	}
	e := c.adopting(anchor, b.Slot, a, state)
	return e, e.block == b
}

// ownAdoption returns the replica's handover, with the fewest signatures that certify it.
func (c beaconChain) ownAdoption() adoption {
	before := c.inherited.predecessors
	a := adoption{Handover: c.inherited.Handover, Signed: c.inherited.Proof.Signed, Bodies: c.inheritedBodies()}
	var weight consensus.Weight
	for _, member := range slices.SortedFunc(maps.Keys(c.setup.HandoverSignatures), func(a, b int) int {
		return cmp.Or(cmp.Compare(before.At(b).Weight, before.At(a).Weight), cmp.Compare(a, b))
	}) {
		if weight < consensus.Majority(before.Total()) {
			weight += before.At(member).Weight
			a.Signatures = append(a.Signatures, signature{uint32(member), c.setup.HandoverSignatures[member]})
		}
	}
	return a
}

// inheritedBodies returns the longest held chain through the checkpoint and the replica's last head. Either
// may be unknown, and the checkpoint counts more.
func (c beaconChain) inheritedBodies() (bodies []chain.Hash) {
	best := c.inherited.Proof.Block.Body
	ranks := map[chain.Hash]int{best: 0}
	for _, b := range c.setup.Undecided {
		rank, connected := ranks[b.Parent]
		if !connected || b.Placeholder {
			continue
		}
		if b.Body == c.inherited.Handover.Body {
			rank += 2
		}
		if string(b.Body[:]) == c.setup.Notes[headNote] {
			rank++
		}
		ranks[b.Body] = rank
		if rank >= ranks[best] {
			best = b.Body
		}
	}
	for b, held := c.held[best]; held; b, held = c.held[b.Parent] {
		bodies = append(bodies, b.Body)
	}
	slices.Reverse(bodies)
	return bodies[:min(uint64(len(bodies)), c.payloadLimit(c.inherited.predecessors))]
}

// droppedMax is how many of the newest blocks a correct adopter may have missed.
const droppedMax = 2

// dropsBlocks reports whether an adoption would roll the replica's last head back too far. It stays valid,
// since others may lack those blocks, but waits for a fuller rival.
//
// A restart loses the head. The newest held body stands in for it, unless the replica has voted for an
// adoption, since that body may then have been built on it.
func (c beaconChain) dropsBlocks(anchor, e *entry, lastVoted root) bool {
	if e.Status == invalid || e.form() != formAdoption || !c.awaitsAdoption(anchor) {
		return false
	}
	own := c.inheritedBodies()
	head := slices.IndexFunc(own, func(body chain.Hash) bool { return string(body[:]) == c.setup.Notes[headNote] })
	if c.setup.Notes[headNote] == "" && c.setup.Voting() && (lastVoted == root{} || lastVoted == anchor.Root) {
		head = len(own) - 1
	}
	return head >= droppedMax && !slices.Contains(e.Adopted, own[head-droppedMax])
}

// afterCorrectTurn returns the slot by which a correct member has had a turn to propose, and the others
// an epoch to attest to its block. It looks no further than bindingSlots for that turn.
func (c beaconChain) afterCorrectTurn(slot uint64) uint64 {
	proposers := consensus.NewTally[bool](c.setup.Members)
	last := slot + c.bindingSlots()
	for slot < last && proposers.Any() < consensus.OneThird(c.setup.Members.Total()) {
		slot++
		proposers.Add(int(proposer(c.setup, slot)), true)
	}
	return slot + c.slots
}
