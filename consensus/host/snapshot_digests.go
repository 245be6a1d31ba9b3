package host

import (
	"context"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/stm"
)

// An undecided speculative body may commit to a state below a snapshot, and the quorum may need the
// vote of the replica that has fetched that snapshot. So the replica also asks its sources for their
// recent digests, and believes those that a correct member must have signed.

// offerOfDigests is the second number of an askOffer for these digests. A peer that does not know it
// answers with its snapshots, whose signature does not pass as that of digests.
const offerOfDigests = 2

// recentDigests are the state digests up to a height, oldest first.
type recentDigests struct {
	height  uint64
	digests []chain.Hash
}

func (d *factDriver) commitsToOlderStates() bool { return d.traits.Speculates && d.commitsToState() }

// publishDigests shares the runner's list, to which it only appends.
func (h *runner) publishDigests(tx *stm.Tx) {
	if h.streams != nil && h.commitsToOlderStates() {
		h.streams.recent.Set(tx, recentDigests{h.tip.height, h.states})
	}
}

func (s *streams) serveDigests(ctx context.Context) ([]byte, error) {
	recent := s.recent.Load(ctx)
	if s.config.Sign == nil || len(recent.digests) == 0 {
		return nil, nil
	}
	names := make([]snapshot.Name, len(recent.digests))
	for i, digest := range recent.digests {
		names[i] = snapshot.Name{Index: recent.height - uint64(len(names)-1-i), ID: snapshot.Digest(digest)}
	}
	return s.signOffer(ctx, s.digestOffer, digestList, names)
}

// fetchDigests returns the consecutive digests that end with that of at, as far back as they are vouched for.
func (s *streams) fetchDigests(ctx context.Context, ask AskSnapshot, sources []consensus.ID, at tip) recentDigests {
	known := recentDigests{at.height, []chain.Hash{at.state}}
	if !s.commitsToOlderStates() {
		return known
	}
	members := s.trusted(ctx)
	var offered []vouchedSnapshot
	for _, source := range sources {
		raw, _ := ask(ctx, source, numbersRequest(askOffer, at.height, offerOfDigests)) // no answer is no offer
		offer, weight := s.decodeOffer(members, digestList, raw)
		offered = countOffer(offered, offer, weight, 0)
	}
	for height := at.height - 1; height > 0 && len(known.digests) <= stateLagMax; height-- {
		i := slices.IndexFunc(offered, func(v vouchedSnapshot) bool { return v.Index == height && v.weight >= s.enough(members) })
		if i < 0 {
			break
		}
		known.digests = slices.Insert(known.digests, 0, chain.Hash(offered[i].ID))
	}
	return known
}
