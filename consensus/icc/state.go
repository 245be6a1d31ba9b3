package icc

import (
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/internal/threshold"
	"github.com/synodkit/synod/consensus/rule"
)

// State is one replica's state in one epoch. It belongs to the rules.
type State opaque.State

// state holds the cells of a State.
type state struct {
	*protocol
	epoch     host.Epoch
	quorum    uint64
	members   rule.Peer
	committee committee // for a new key
	holder    threshold.Member
	heldKeys  threshold.Memo[threshold.Sharing, heldKey] // see held

	// Durable, as are the replica's own messages in the pools.
	tip *rule.Var[block] // the first notarized block of the greatest height

	// The host restores these.
	final *rule.Var[block]
	key   *rule.Var[threshold.Sharing] // the transcript, once it is final

	shared *rule.Var[uint64] // the last height for which the replica has made its beacon share
	judged *rule.Var[uint64] // the last height whose transcript it has examined

	// These are about the height after the tip.
	turn       *rule.Var[turn]
	due        *rule.Var[uint32] // the ranks below it have waited long enough; 0 while idle
	attempt    *rule.Var[attempt]
	building   *rule.Var[bool]
	candidates *rule.Var[[]candidate] // by rank
	timer      *rule.Timer

	proposals, finalizations *rule.Pool[uint64, block]
	notarizations            *rule.Pool[origin, block]
	beaconShares             *rule.Pool[uint64, signature]
	transcripts              *rule.Pool[uint64, threshold.Sharing]
	dealings                 *rule.Pool[setupSlot, threshold.Sharing]
	complaints               *rule.Pool[setupSlot, struct{}]
}

// candidate is a proposal on a notarized parent. Those that are valid are the validated pool.
type candidate struct {
	Block block
	Valid bool
}

func newState(space *rule.Space, p *protocol, e host.Epoch) *state {
	root, key, c := genesis(e), p.inheritedKey(e), committeeOf(e, e.Version > 0)
	root.Key, root.Active = key.ID(), key != ""
	return &state{
		protocol: p, epoch: e, quorum: uint64(consensus.TwoThirds(e.Members.Total())), members: rule.Peer(e.Members.Len()),
		committee: c, holder: p.member(e, c),

		tip:    rule.Durable(space, "tip", root),
		final:  rule.Volatile(space, "final", root),
		key:    rule.Volatile(space, "key", key),
		shared: rule.Volatile(space, "shared", uint64(0)),
		judged: rule.Volatile(space, "judged", uint64(0)),

		turn:       rule.Volatile(space, "turn", turn{}),
		due:        rule.Volatile(space, "due", uint32(0)),
		attempt:    rule.Volatile(space, "attempt", attempt{}),
		building:   rule.Volatile(space, "building", false),
		candidates: rule.Volatile[[]candidate](space, "candidates", nil),
		timer:      space.Timer("rank timer"),

		proposals:     p.proposal.Pool(space, e),
		notarizations: p.notarization.Pool(space, e),
		finalizations: p.finalization.Pool(space, e),
		beaconShares:  p.beaconShare.Pool(space, e),
		transcripts:   p.transcript.Pool(space, e),
		dealings:      p.dealing.Pool(space, e),
		complaints:    p.complaint.Pool(space, e),
	}
}

// height returns the only height at which the replica makes and notarizes blocks.
func (s *state) height(tx *rule.Tx) uint64 { return s.tip.Get(tx).Height + 1 }

// notarized includes the blocks of disqualified makers: others may have built on them.
func (s *state) notarized(tx *rule.Tx, height uint64) (blocks []block) {
	for maker := range rule.Peer(1+s.lastAttempt(tx, height)) * s.members {
		blocks = append(blocks, s.notarizations.Quorums(tx, origin{height, maker}, s.quorum)...)
	}
	return blocks
}

// parent returns b's parent, if that is known to be notarized.
func (s *state) parent(tx *rule.Tx, b block) (block, bool) {
	for _, known := range [...]block{s.tip.Get(tx), s.final.Get(tx)} {
		if known.Height+1 == b.Height && known.ID() == b.Parent {
			return known, true
		}
	}
	for _, other := range s.notarized(tx, b.Height-1) {
		if other.ID() == b.Parent {
			return other, true
		}
	}
	return block{}, false
}

// disqualified reports whether the replica holds two proposals of an origin.
func (s *state) disqualified(tx *rule.Tx, o origin) bool {
	return len(s.made(tx, o)) > 1
}

// outranked reports whether a qualified maker has a validated block of a lower rank. With n
// members, a block no longer counts once due is more than n above its rank: see ruleRankDelay.
func (s *state) outranked(tx *rule.Tx, rank uint32) bool {
	return slices.ContainsFunc(s.candidates.Get(tx), func(c candidate) bool {
		expired := s.due.Get(tx) > c.Block.Rank+uint32(s.members)
		return c.Valid && c.Block.Rank < rank && !expired && !s.disqualified(tx, c.Block.origin)
	})
}
