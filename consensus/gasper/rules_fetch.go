package gasper

import (
	"slices"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// The host relays two blocks of a proposer and slot. If it signs more, correct members may build on one
// that others were never given. These rules fetch such a block, as BeaconBlocksByRoot does. It needs
// no signature, since its proposer is known to sign anything.

type blockRequest struct{ Root root }

type fetchedBlock struct {
	From  rule.Peer
	Block block
}

const (
	fetchedBytesMax = 8 << 20 // shared equally among the senders
	fetchedPerSlot  = 8       // from each sender
	headerBytes     = 128
)

func (s *state) equivocated(tx *rule.Tx, slot uint64) bool { return len(s.blocks.Values(tx, slot)) > 1 }

// missingBlocks returns the unknown blocks that other blocks or recent votes name, if any proposer
// has equivocated.
func (s *state) missingBlocks(tx *rule.Tx) (missing []root) {
	if !slices.ContainsFunc(s.blocks.Slots(tx), func(slot uint64) bool { return s.equivocated(tx, slot) }) {
		return nil
	}
	seen := map[root]bool{}
	for _, e := range s.tree.Get(tx) {
		seen[e.Root] = true
	}
	for _, b := range s.waitingBlocks(tx) {
		seen[b.root()] = true
		if mayLackParent(b, s.anchor(tx)) {
			missing = append(missing, b.Parent)
		}
	}
	for _, v := range s.recentVotes(tx) {
		missing = append(missing, v.Value.Head)
	}
	return slices.DeleteFunc(missing, func(r root) bool {
		known := seen[r]
		seen[r] = true
		return known
	})
}

// mayLackParent reports whether a block's parent can be a signed block after the anchor.
func mayLackParent(b block, anchor *entry) bool {
	if b.form() == formOriginal {
		return b.Height > anchor.Height+1
	}
	return b.form() != formAdoption && b.Height >= anchor.Height
}

func ruleRequestBlocks() rule.Rule[*state] {
	return rule.On("blocks_by_root request",
		func(*rule.Tx, *state, host.Tick) bool { return true },
		func(tx *rule.Tx, s *state, _ host.Tick) {
			for _, r := range s.missingBlocks(tx) {
				tx.Early(rule.All, blockRequest{r})
			}
		}).Keep()
}

func ruleServeBlock() rule.Rule[*state] {
	return rule.On("blocks_by_root serve",
		func(*rule.Tx, *state, blockRequest) bool { return true },
		func(tx *rule.Tx, s *state, m blockRequest) {
			if e := s.tree.Get(tx).find(m.Root); e != nil && s.equivocated(tx, e.Slot) {
				tx.Early(tx.From(), e.block)
			}
		})
}

func ruleReceiveBlock() rule.Rule[*state] {
	return rule.On("blocks_by_root receive",
		func(tx *rule.Tx, s *state, b block) bool {
			return tx.Given("its proposer has equivocated", s.equivocated(tx, b.Slot)) &&
				tx.Given("within the sender's share", s.hasRoom(tx, tx.From(), b)) &&
				tx.Given("missing", slices.Contains(s.missingBlocks(tx), b.root()))
		},
		func(tx *rule.Tx, s *state, b block) {
			s.fetched.Set(tx, append(slices.Clip(s.fetched.Get(tx)), fetchedBlock{tx.From(), b}))
		})
}

// hasRoom allows each sender one block beyond its share, which may be less than a block.
func (s *state) hasRoom(tx *rule.Tx, from rule.Peer, b block) bool {
	used, total, rivals := 0, 0, 0
	for _, f := range s.fetched.Get(tx) {
		size := headerBytes + len(f.Block.Attestations)
		total += size
		if f.From == from {
			used += size
			if f.Block.Slot == b.Slot {
				rivals++
			}
		}
	}
	return rivals < fetchedPerSlot && used < fetchedBytesMax/s.setup.Members.Len() && total+len(b.Attestations) < fetchedBytesMax
}
