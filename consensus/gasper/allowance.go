package gasper

import (
	"bytes"
	"math/bits"
	"slices"

	"github.com/synodkit/synod/consensus/rule"
)

// The host fetches a body when the rules ask for its validation, and keeps a valid one until a decision
// rules it out. So that a Byzantine proposer cannot fill memory during a loss of finality, each request
// is charged to a member that backs the block, and each member has an allowance. The specification has
// no such limit.

// backing says that a member has proposed or voted for a block or one of its descendants.
type backing struct {
	Root   root
	Member rule.Peer
}

// allowances returns for each member how many more bytes may be charged to it. A member starts with two
// full chains, and gains one whenever the time without a decision doubles. Correct members that were
// led across many forks can therefore always make the others import their head in the end.
func (s *state) allowances(tx *rule.Tx) []int64 {
	slot, full := s.slot.Get(tx), fullEpochs*s.slots
	waited := slot - min(slot, s.anchor(tx).Slot)
	left := slices.Repeat([]int64{int64(s.fullBytes()) * int64(max(2, bits.Len64(waited/full)))}, s.setup.Members.Len())
	for _, e := range s.tree.Get(tx)[1:] {
		if e.Charged {
			left[e.Payer] -= s.cost(e)
		}
	}
	return left
}

// cost returns what a block takes of an allowance. Its share of a chain of small blocks is the least.
func (c beaconChain) cost(e *entry) int64 {
	if e.form() == formOriginal {
		return largeBytes
	}
	full := c.fullBytes()
	return int64(min(full, max(e.OwnBytes+e.Unchecked*largeBytes, full/payloadsMax)))
}

// mayPay is always true of the replica itself, which backs only what it has validated before.
func (s *state) mayPay(member rule.Peer, left []int64) bool {
	return member == s.setup.Self || left[member] > 0
}

// recordsMajority reports whether a block adds attestations of the previous epoch, and leaves a majority.
func (c beaconChain) recordsMajority(depth uint64, parent, e *entry) bool {
	return c.pacedBy(parent.block).worthRecording(depth, c.advance(parent, e.State.epoch()), e.State)
}

// fitsChain is mayRecord for a received block, whose parent has this depth. A majority of many members
// takes several blocks.
func (c beaconChain) fitsChain(depth uint64, parent, e *entry) bool {
	return depth < fullEpochs*c.slots || len(e.Attestations) > attestationBytesMax/2 || c.recordsMajority(depth, parent, e)
}

// requestValidation starts on the bodies of a deferred entry if it is free or a member can pay. It then
// updates left and returns true. Of the blocks that a full chain takes, one of each proposer on each parent
// is free if it records a majority: the leak needs any number of those, and ends with finality.
func (s *state) requestValidation(tx *rule.Tx, e entry, left []int64) bool {
	if s.slot.Get(tx) < e.NotBefore {
		return false
	}
	t, author := s.tree.Get(tx), proposer(s.setup, e.Slot)
	parent := t.parent(e.block)
	depth, records := parent.Height-t[0].Height, e.form() == formOriginal
	if e.form() == formEmpty {
		depth, records = parent.Empties, true
	}
	if records && !s.fitsChain(depth, parent, &e) || e.form() == formPayload && !s.takesPayload(t[0], parent) {
		return false
	}
	payer := author
	free := records && s.recordsMajority(depth, parent, &e) && !slices.ContainsFunc(t.at(e.Height), func(rival *entry) bool {
		return (rival.Status == validating || rival.Status == imported) && !rival.Charged && rival.Payer == author && rival.Parent == e.Parent
	})
	if !free && !s.mayPay(author, left) {
		backings := s.backings.Get(tx)
		i, backed := slices.BinarySearchFunc(backings, backing{Root: e.Root}, compareBackings)
		if !backed || !s.mayPay(backings[i].Member, left) {
			return false
		}
		payer = backings[i].Member
	}
	e.Payer = author
	if !free && payer != s.setup.Self {
		e.Payer, e.Charged = payer, true
		left[payer] -= s.cost(&e)
	}
	e.Status = validating
	s.checkBodies(tx, e)
	return true
}

func compareBackings(a, b backing) int { return bytes.Compare(a.Root[:], b.Root[:]) }

// retryDeferred runs once per slot.
func (s *state) retryDeferred(tx *rule.Tx) {
	blocks := slices.DeleteFunc(slices.Clone(s.tree.Get(tx)), func(e *entry) bool { return e.Status != deferred })
	if len(blocks) == 0 {
		s.backings.Set(tx, nil)
		return
	}
	left := s.allowances(tx)
	s.backings.Set(tx, s.findBackings(tx, blocks, left))
	for _, e := range blocks {
		s.requestValidation(tx, *e, left)
	}
}

// findBackings returns a member that can pay for each deferred or waiting block that has one, sorted by
// root. The replica's last vote comes first: after a restart it cannot attest without that vote's source.
func (s *state) findBackings(tx *rule.Tx, deferredBlocks tree, left []int64) (found []backing) {
	parents, tips := map[root]root{}, []backing{{s.lastVoted.Get(tx), s.setup.Self}}
	for _, e := range deferredBlocks {
		parents[e.Root] = e.Parent
	}
	for _, v := range s.recentVotes(tx) {
		tips = append(tips, backing{v.Value.Head, v.Author})
	}
	for _, b := range s.waitingBlocks(tx) {
		parents[b.root()], tips = b.Parent, append(tips, backing{b.Parent, proposer(s.setup, b.Slot)})
	}
	for _, tip := range tips {
		for r := tip.Root; s.mayPay(tip.Member, left); {
			parent, open := parents[r]
			if !open {
				break
			}
			delete(parents, r)
			found, r = append(found, backing{r, tip.Member}), parent
		}
	}
	slices.SortFunc(found, compareBackings)
	return found
}
