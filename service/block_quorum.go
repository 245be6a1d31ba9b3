package service

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/service/internal/session"
	"github.com/synodkit/synod/service/internal/wire"
	"github.com/synodkit/synod/stm"
)

// clientOrigin is the origin of items that their client sends to all voters, so that none offers them.
const clientOrigin ID = ""

// votersDigest is never 0.
func votersDigest(voters []ID) uint64 {
	return shortDigest(fmt.Append(nil, slices.Sorted(slices.Values(voters)))) | 1
}

// handleQuorum answers a client with ClientConfig.Quorum.
func (g *group) handleQuorum(ctx context.Context, request wire.Request) ([]byte, error) {
	o, ok := g.orderer.(*blockOrderer)
	switch {
	case !ok || !g.traits.Byzantine:
		return nil, fmt.Errorf("%w: ClientConfig.Quorum needs a Byzantine protocol, and %s is none", ErrInvalid, g.protocol)
	case request.Op != wire.Query && request.Op != wire.Propose:
		return nil, fmt.Errorf("%w: a request of kind %d has no reply quorum", ErrInvalid, request.Op)
	}
	if err := g.checkReplyQuorum(len(votersOf(peek(ctx, o.members)))); err != nil {
		return nil, err
	}
	if request.Op == wire.Propose {
		if _, err := g.checkBatch(request.Body); err != nil {
			return nil, err
		}
		return o.propose(ctx, request, func(clock clockItem, body []byte) ([]byte, error) {
			return o.decideShared(ctx, clock, batchItem, request.Nonce, body, nil)
		})
	}
	h, err := g.handler(request.Name)
	if err != nil {
		return nil, err
	}
	read := func(ctx context.Context) ([]byte, error) { return g.runHandler(ctx, h, request, false) }
	if len(request.Nonce) == 0 {
		return o.readFast(ctx, request.Voters, read)
	}
	if answer, err := o.decideShared(ctx, clockItem{}, barrierItem, request.Nonce, nil, read); err != nil || len(answer) > 0 {
		return answer, err
	}
	return g.runHandler(ctx, h, request, !request.Forwarded)
}

// checkReplyQuorum refuses a client that expects fewer faulty voters than the protocol tolerates.
func (g *group) checkReplyQuorum(voters int) error {
	if faulty, _ := replyQuorum(voters); voters > 0 && g.witnesses(voters)-1 > faulty {
		return fmt.Errorf("%w: %s tolerates %d faulty voters of %d, and ClientConfig.Quorum at most %d",
			ErrInvalid, g.protocol, g.witnesses(voters)-1, voters, faulty)
	}
	return nil
}

// quorumsIntersect reports whether a quorum of replies and one of votes share a correct voter.
func (g *group) quorumsIntersect(voters int) bool {
	_, replies := replyQuorum(voters)
	return replies+g.quorum(voters)-voters >= g.witnesses(voters)
}

// readFast answers without ordering anything, once the replica has applied all that it has voted for.
// A quorum of such answers has one from a correct member that voted for the last decision, so it is
// up to date even with a write that only one replica has acknowledged. Where that does not hold,
// there is no answer, and the client has the read ordered.
func (o *blockOrderer) readFast(ctx context.Context, voters uint64, read func(context.Context) ([]byte, error)) ([]byte, error) {
	began := peek(ctx, o.hostStatus)
	if !o.traits.FastReads || !began.Voting {
		return nil, nil
	}
	safe, err := stm.Query(ctx, func(tx *stm.Tx) bool {
		tx.Check(began.Idle || o.height(tx) > began.Height || o.hostStatus(tx).Idle)
		ids := idsOf(votersOf(o.members(tx)))
		return votersDigest(ids) == voters && o.quorumsIntersect(len(ids))
	})
	if !safe {
		return nil, err
	}
	return read(ctx)
}

// decideShared is decide for an item that all replicas make from the client's nonce, so that it is
// ordered once. The item outlives the call, for the host's request timeouts.
func (o *blockOrderer) decideShared(ctx context.Context, clock clockItem, kind byte, shared, body []byte, read func(context.Context) ([]byte, error)) ([]byte, error) {
	if len(shared) != nonceBytes {
		return nil, fmt.Errorf("%w: a nonce of %d bytes instead of %d", ErrInvalid, len(shared), nonceBytes)
	}
	if clock.item != nil {
		clock.origin = clientOrigin // the proposer has its own
	}
	outcome := stm.NewVar[*proposalOutcome](nil)
	first := clientOrigin
	if b, _ := session.DecodeBatch(body); b.Admitted && b.Keyed && peek(ctx, o.admission.mixed) {
		first = o.self // the proposer's item may have another retention
	}
	for origin, added := first, false; !added; origin, shared = o.self, nonce(ctx) { // it came too late, and gets an item of its own
		i := newItem(slices.Concat([]byte{kind}, shared, body), origin, env.Now(ctx).Add(o.itemLifetime(len(body))))
		i.outcome, i.read, i.clock = outcome, read, clock.item
		var err error
		if added, err = stm.Query(ctx, func(tx *stm.Tx) bool { o.offerClock(tx, clock); return o.pending.adopt(tx, i) }); err != nil {
			return nil, err
		}
	}
	result, err := stm.Atomically(ctx, func(tx *stm.Tx) ([]byte, error) {
		if done := outcome.Get(tx); done != nil {
			return done.result, done.err
		}
		return nil, cmp.Or(o.standing(tx), stm.ErrRetry)
	})
	return result, marked(err, ErrUncertain)
}

// adopt waits for room and adds an item, in place of a forwarded copy. It reports false if the item
// has been applied, or if another caller waits for it.
func (p *itemPool) adopt(tx *stm.Tx, i *item) bool {
	if known := p.find(tx, i.hash); known != nil && known.outcome == nil {
		p.remove(tx, i.hash)
	}
	tx.Check(p.add(tx, i))
	return p.find(tx, i.hash) == i
}

// find returns a pending item, or nil.
func (p *itemPool) find(tx *stm.Tx, hash chain.Hash) *item {
	s := p.state.Get(tx)
	if place, ok := s.places.Get(hash); ok {
		i, _ := s.items.Get(place)
		return i
	}
	return nil
}

// answerReads runs the ordered reads of a payload that has just been applied, so that all replicas
// read the same state. A read that fails or would wait has no result, and its caller runs it again.
func (o *blockOrderer) answerReads(ctx context.Context, items [][]byte, hashes []chain.Hash, results [][]byte) {
	for n, raw := range items {
		if raw[0] != barrierItem {
			continue
		}
		if i := peek(ctx, func(tx *stm.Tx) *item { return o.pending.find(tx, hashes[n]) }); i != nil && i.read != nil {
			results[n], _ = i.read(ctx)
		}
	}
}
