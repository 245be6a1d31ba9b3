package host

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// A replica that starts from a checkpoint or a peer's snapshot lacks the state digests below it. An
// undecided speculative body may commit to one of them, and the quorum may need this replica's vote.
// So the verdict on such a body waits. For as long as the height stands still, the replica asks the
// members for their recent digests, and believes those that a correct member must have signed.

// offerOfDigests is the second number of an askOffer for these digests. A peer that does not know it
// answers with its snapshots, whose signature does not pass as that of digests.
const offerOfDigests = 2

// recentDigests are the state digests up to a height, oldest first.
type recentDigests struct {
	height  uint64
	digests []chain.Hash
}

// complete reports whether no body can commit to an earlier state.
func (r recentDigests) complete() bool { return uint64(len(r.digests)) > min(stateLagMax, r.height) }

// extendedBy returns a copy with the earlier digests that have enough weight, up to the first gap.
func (r recentDigests) extendedBy(offered []vouchedSnapshot, enough consensus.Weight) recentDigests {
	for !r.complete() {
		height := r.height - uint64(len(r.digests))
		i := slices.IndexFunc(offered, func(v vouchedSnapshot) bool { return v.Index == height && v.weight >= enough })
		if i < 0 {
			break
		}
		r.digests = append([]chain.Hash{chain.Hash(offered[i].ID)}, r.digests...)
	}
	return r
}

// digestExchange is what the runner shares with the tasks that serve and fetch digests.
type digestExchange struct {
	own     *stm.Var[recentDigests]  // the runner's list, to which it only appends
	offer   *stm.Var[*snapshotOffer] // the last that was signed
	wanted  *stm.Var[bool]           // a verdict waits for a digest
	fetched *stm.Var[recentDigests]
}

func newDigestExchange(name string) digestExchange {
	return digestExchange{
		own:     stm.NewVar(recentDigests{}).Label(name + " state digests"),
		offer:   stm.NewVar[*snapshotOffer](nil),
		wanted:  stm.NewVar(false).Label(name + " wants digests"),
		fetched: stm.NewVar(recentDigests{}).Label(name + " fetched digests"),
	}
}

func (d *factDriver) commitsToOlderStates() bool { return d.traits.Speculates && d.commitsToState() }

// lacksDigest reports whether b commits to a state that a correct builder could have had, and whose
// digest this replica does not know.
func (h *runner) lacksDigest(b *body) bool {
	_, known := h.stateFor(b)
	return !known && b.StateLag != 0 && uint64(b.StateLag) <= min(stateLagMax, b.Height)
}

func (h *runner) awaitDigest(b *body) {
	h.wantsDigests = true
	h.status.Waiting = cmp.Or(h.status.Waiting, fmt.Sprintf("members to confirm the state digest of height %d", b.Height-uint64(b.StateLag)))
}

func (h *runner) publishDigests(tx *stm.Tx) {
	if !h.commitsToOlderStates() {
		return
	}
	x := h.gossip.digests
	if h.changed.decided {
		x.own.Set(tx, recentDigests{h.tip.height, h.states})
	}
	if x.wanted.Get(tx) != h.wantsDigests {
		x.wanted.Set(tx, h.wantsDigests)
	}
}

// fetchedDigests returns a longer list than the runner's that ends at the tip, or nil.
func (h *runner) fetchedDigests(tx *stm.Tx) []chain.Hash {
	if !h.wantsDigests {
		return nil
	}
	if f := h.gossip.digests.fetched.Get(tx); f.height == h.tip.height && len(f.digests) > len(h.states) {
		return slices.Clone(f.digests)
	}
	return nil
}

func (d *factDriver) serveDigests(ctx context.Context) ([]byte, error) {
	own := d.gossip.digests.own.Load(ctx)
	if d.config.Sign == nil || len(own.digests) == 0 {
		return nil, nil
	}
	names := make([]snapshot.Name, len(own.digests))
	for i, digest := range own.digests {
		names[i] = snapshot.Name{Index: own.height - uint64(len(names)-1-i), ID: snapshot.Digest(digest)}
	}
	return d.signOffer(ctx, d.gossip.digests.offer, digestList, names)
}

// fetchDigests asks each member at most once, while a verdict waits for a digest.
func (d *factDriver) fetchDigests(ctx context.Context, ask AskSnapshot) error {
	x := d.gossip.digests
	if !x.wanted.Load(ctx) {
		return nil
	}
	members, known := d.gossip.members.Load(ctx), x.own.Load(ctx)
	var offered []vouchedSnapshot
	for _, i := range env.Rand(ctx).Perm(members.Len()) {
		if members.At(i).ID == d.config.Self {
			continue
		}
		raw, _ := ask(ctx, members.At(i).ID, numbersRequest(askOffer, known.height, offerOfDigests)) // no answer is no offer
		offer, weight := d.decodeOffer(members, digestList, raw)
		offered = countOffer(offered, offer, weight, 0)
		known = known.extendedBy(offered, d.enough(members))
		if err := setVar(ctx, x.fetched, known); err != nil || known.complete() || !x.wanted.Load(ctx) {
			return err
		}
	}
	return nil
}
