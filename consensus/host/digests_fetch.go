package host

import (
	"context"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/internal/decisions"
	"github.com/synodkit/synod/consensus/host/internal/vouch"
	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/stm"
)

// A replica that starts from a checkpoint or a peer's snapshot lacks the state digests below it. An
// undecided speculative body may commit to one of them, and the quorum may need this replica's vote.
// So the verdict on such a body waits. For as long as the height stands still, the replica asks the
// members for their recent digests, and believes those that a correct member must have signed.

// offerOfDigests is the second number of an askOffer for these digests. A peer that does not know it
// answers with its snapshots, whose signature does not pass as that of digests.
const offerOfDigests = 2

// digestExchange serves and fetches state digests.
type digestExchange struct {
	enabled bool
	self    consensus.ID
	witness func(total consensus.Weight) consensus.Weight
	members *stm.Var[*consensus.Set]
	offers  *vouch.Topic

	own     *stm.Var[decisions.Digests]
	wanted  *stm.Var[bool] // a verdict waits for a digest
	fetched *stm.Var[decisions.Digests]
}

func newDigestExchange(p *family, c *Config, members *stm.Var[*consensus.Set]) *digestExchange {
	return &digestExchange{
		enabled: p.shape.commitsBelowTip(), self: c.Self, witness: p.traits.Witness, members: members,
		offers:  newTopic(p, c, "state digests", decisions.StateLagMax+1),
		own:     stm.NewVar(decisions.Digests{}).Label(p.name + " state digests"),
		wanted:  stm.NewVar(false).Label(p.name + " wants digests"),
		fetched: stm.NewVar(decisions.Digests{}).Label(p.name + " fetched digests"),
	}
}

func (x *digestExchange) publish(tx *stm.Tx, own decisions.Digests, changed, wanted bool) {
	if !x.enabled {
		return
	}
	if changed {
		x.own.Set(tx, own)
	}
	if x.wanted.Get(tx) != wanted {
		x.wanted.Set(tx, wanted)
	}
}

// longerThan returns a fetched list that ends where own does and is longer, or nil.
func (x *digestExchange) longerThan(tx *stm.Tx, own decisions.Digests) []chain.Hash {
	if f := x.fetched.Get(tx); f.Height == own.Height && len(f.List) > len(own.List) {
		return slices.Clone(f.List)
	}
	return nil
}

func (x *digestExchange) serve(ctx context.Context) ([]byte, error) {
	own := x.own.Load(ctx)
	names := make([]snapshot.Name, len(own.List))
	for i, digest := range own.List {
		names[i] = snapshot.Name{Index: own.Height - uint64(len(names)-1-i), ID: snapshot.Digest(digest)}
	}
	return x.offers.Sign(ctx, names)
}

// fetch asks each member at most once, while a verdict waits for a digest.
func (x *digestExchange) fetch(ctx context.Context, ask AskSnapshot) error {
	if !x.wanted.Load(ctx) {
		return nil
	}
	members, known := x.members.Load(ctx), x.own.Load(ctx)
	var offered vouch.Tally
	for _, member := range heavyFirst(ctx, members, lightMembers(members), x.self) {
		raw, _ := ask(ctx, member, numbersRequest(askOffer, known.Height, offerOfDigests)) // no answer is no offer
		offer, weight := x.offers.Verify(members, raw)
		offered.Add(offer, weight, 0)
		known = extendDigests(known, offered, x.witness(members.Total()))
		x.fetched.Store(ctx, known)
		if known.Complete() || !x.wanted.Load(ctx) {
			return nil
		}
	}
	return nil
}

// extendDigests returns a copy with the earlier digests that have enough weight, up to the first gap.
func extendDigests(r decisions.Digests, offered vouch.Tally, enough consensus.Weight) decisions.Digests {
	for !r.Complete() {
		height := r.Height - uint64(len(r.List))
		i := slices.IndexFunc(offered, func(v vouch.Entry) bool { return v.Index == height && v.Weight >= enough })
		if i < 0 {
			break
		}
		r.List = append([]chain.Hash{chain.Hash(offered[i].ID)}, r.List...)
	}
	return r
}
