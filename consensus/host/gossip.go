package host

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/internal/feed"
	"github.com/synodkit/synod/stm"
)

// Signed is a signed fact for a transport to pass to [Replica.Receive] on other replicas.
type Signed struct {
	Raw    []byte
	Origin consensus.ID // its author, or this replica if the rules have attached it to a message
	To     consensus.ID // if set, the only member that needs it
	Bodies []chain.Hash // that the author distributes with it
	Repeat bool         // it is sent again because nothing was decided for long
}

// gossipState is what a running Family shares with transports and queries.
type gossipState struct {
	inbox    *stm.Var[[]peerQueue]
	feed     *stm.Var[feed.Feed[Signed]]
	facts    *stm.Var[[]*heldFact]
	missing  *stm.Var[[]chain.Hash]
	bodies   *stm.Var[map[chain.Hash][]byte]
	decided  *stm.Var[decidedRange]
	members  *stm.Var[*consensus.Set]
	progress *stm.Var[Status]   // without what is derived from the others
	streams  *stm.Var[*streams] // nil unless it runs with a Snapshotter
	failed   *stm.Var[error]    // the store's failure, if a query met it first
	digests  digestExchange
}

func newGossipState(name string) gossipState {
	return gossipState{
		inbox:    stm.NewVar[[]peerQueue](nil).Label(name + " inbox"),
		feed:     stm.NewVar(feed.Feed[Signed]{}).Label(name + " feed"),
		facts:    stm.NewVar[[]*heldFact](nil).Label(name + " facts"),
		missing:  stm.NewVar[[]chain.Hash](nil).Label(name + " missing bodies"),
		bodies:   stm.NewVar[map[chain.Hash][]byte](nil).Label(name + " bodies"),
		decided:  stm.NewVar(decidedRange{first: 1}).Label(name + " decisions"),
		members:  stm.NewVar[*consensus.Set](nil).Label(name + " members"),
		progress: stm.NewVar(Status{Leader: -1}).Label(name + " progress"),
		streams:  stm.NewVar[*streams](nil).Label(name + " snapshots"),
		failed:   stm.NewVar[error](nil).Label(name + " store failure"),
		digests:  newDigestExchange(name),
	}
}

func (r *replica) Feed(tx *stm.Tx, cursor uint64) (facts []Signed, next uint64) {
	return r.gossip.feed.Get(tx).Since(cursor)
}

func (r *replica) Current(tx *stm.Tx) []Signed {
	held := r.gossip.facts.Get(tx)
	facts := make([]Signed, len(held))
	for i, f := range held {
		facts[i] = f.signed
	}
	return facts
}

func (r *replica) Receive(tx *stm.Tx, peer string, fact []byte, bodies ...[]byte) error {
	return r.enqueue(tx, input{kind: factInput, peer: peer, raw: fact, bodies: bodies})
}

func (r *replica) Missing(tx *stm.Tx) []chain.Hash { return r.gossip.missing.Get(tx) }

func (r *replica) Body(tx *stm.Tx, hash chain.Hash) ([]byte, bool) {
	if raw, ok := r.gossip.bodies.Get(tx)[hash]; ok {
		return raw, true
	}
	for _, d := range r.gossip.decided.Get(tx).recent {
		for _, b := range d.bodies {
			if b.hash == hash {
				return b.raw, true
			}
		}
	}
	return nil, false
}

func (r *replica) ReceiveBody(tx *stm.Tx, peer string, body []byte) error {
	return r.enqueue(tx, input{kind: bodyInput, peer: peer, raw: body})
}

func (r *replica) Heights(tx *stm.Tx) (first, last uint64) {
	d := r.gossip.decided.Get(tx)
	return d.first, d.last
}

func (r *replica) ReceiveDecision(tx *stm.Tx, peer string, decision []byte) error {
	return r.enqueue(tx, input{kind: decisionInput, peer: peer, raw: decision})
}

func (r *replica) Learn(ctx context.Context, peer string, height uint64, decision []byte) error {
	if r.family == nil || r.family.proves == nil {
		return fmt.Errorf("%w: %s", ErrUnprovable, r.name)
	}
	in := input{kind: decisionInput, peer: peer, raw: decision, height: height, refusal: stm.NewVar[error](nil)}
	err := stm.Do(ctx, func(tx *stm.Tx) error {
		tx.Check(r.Height(tx)+1 >= height || r.phase.Get(tx) == afterRun)
		return r.enqueue(tx, in)
	})
	if err != nil {
		return err
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		if err := in.refusal.Get(tx); err != nil || r.Height(tx) >= height {
			return err
		}
		tx.Check(r.phase.Get(tx) == afterRun)
		return ErrStopped
	})
}
