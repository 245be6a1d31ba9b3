package service

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/service/internal/codec"
	"github.com/synodkit/synod/service/internal/wire"
	"github.com/synodkit/synod/stm"
)

// accessFor returns the access that a request needs, and a verb for errors.
func accessFor(op wire.Op) (Access, string) {
	switch op {
	case wire.Propose:
		return WriteAccess, "write to"
	case wire.Change, wire.Transfer:
		return AdminAccess, "administer"
	}
	return ReadAccess, "read"
}

func (g *group) authorize(ctx context.Context, peer ID, op wire.Op) error {
	var member, joined bool
	update(ctx, func(tx *stm.Tx) { member, joined = g.orderer.lookUp(tx, peer) })
	access := NoAccess
	if member && g.traits.Byzantine {
		access = WriteAccess
	} else if member {
		access = AdminAccess
	}
	if access < AdminAccess && g.config.Authorize != nil {
		access = max(access, g.config.Authorize(peer))
	}
	needed, action := accessFor(op)
	switch id := g.identity.Load(ctx); {
	case id.Version == 0 || !joined && !id.Joiner:
		return unavailable("%s is starting", g.self)
	case !joined && (op == wire.Hello || op == wire.Ping) && hasMember(peek(ctx, g.orderer.seeds), peer):
		return nil
	case !joined:
		return unavailable("%s has not joined yet", g.self)
	case access == NoAccess || !member && (op == wire.Ping || op == wire.Offer || op == wire.Genesis || op == wire.Seed || op == wire.Decode):
		return marked(fmt.Errorf("%w: %s is neither a member of %q nor authorized by %s", ErrDenied, peer, g.name, g.self), ErrNotMember)
	case access < needed:
		return fmt.Errorf("%w: %s may not %s %q", ErrDenied, peer, action, g.name)
	}
	return nil
}

// permit checks a write that authorize has allowed. Where that rests on the peer's membership, it asks
// for the current members, since this replica may not have seen a removal or a demotion yet. Only the
// leader takes a log's forwarded requests, unless they have relays left.
func (g *group) permit(ctx context.Context, request wire.Request) error {
	peer := request.Caller
	needed, _ := accessFor(request.Op)
	if needed == ReadAccess {
		return nil
	}
	isMember := func(tx *stm.Tx) bool {
		member, _ := g.orderer.lookUp(tx, peer)
		return member
	}
	member := peek(ctx, isMember)
	screened := request.Op == wire.Propose && g.config.Admit.enabled()
	granted := g.config.Authorize != nil && g.config.Authorize(peer) >= needed
	current := g.traits.Log && request.Forwarded && request.Relays == 0
	if !current && (!granted || member && (screened || g.config.ReadOnlyLearners)) {
		if _, err := g.attempt(ctx, wire.Request{Op: wire.Barrier, Within: request.Within}); err != nil {
			return withCertainty(err, false)
		}
		if err := g.authorize(ctx, peer, request.Op); err != nil {
			return err
		}
		member = peek(ctx, isMember)
	}
	if screened && !member {
		return g.admitClient(ctx, request)
	}
	return g.refuseLearner(ctx, peer)
}

// admitClient shows Config.Admit the commands of a proposal as Apply would get them.
func (g *group) admitClient(ctx context.Context, request wire.Request) error {
	plain, err := g.checkBatch(request.Body)
	if err != nil {
		return err
	}
	// Clients of all releases name a session by a nonce. A longer name could be that of somebody's key.
	if !plain.Keyed && [nonceBytes]byte(plain.Session[nonceBytes:]) != [nonceBytes]byte{} {
		return fmt.Errorf("%w: the name of the session has over %d bytes", ErrInvalid, nonceBytes)
	}
	sparse, err := g.admission.decode(request)
	if err == nil {
		err = g.config.Admit.check(request.Caller, sparse, g.admission.commands, codec.Exact)
	}
	if err == nil && !g.applier.active.Load(ctx).sparse() { // either form may be applied
		err = g.config.Admit.check(request.Caller, plain, g.admission.commands, codec.IgnoreUnknown)
	}
	if request.Voters != 0 && errors.Is(err, ErrDenied) { // another voter may admit it; see quorumRemote.refusedByAll
		return marked(splitIfRefused(plain, err), ErrUncertain)
	}
	return splitIfRefused(plain, err)
}

// refuseLearner returns an error if a peer is a read-only learner.
func (g *group) refuseLearner(ctx context.Context, peer ID) error {
	if peek(ctx, func(tx *stm.Tx) bool { return g.readOnly(tx, peer) }) {
		return fmt.Errorf("%w: %s is a read-only learner of %q; use a voter", ErrDenied, peer, g.name)
	}
	return nil
}

// checkWritable returns an error if this member is a read-only learner.
func (g *group) checkWritable(ctx context.Context, within time.Duration) error {
	if g.refuseLearner(ctx, g.self) == nil {
		return nil
	}
	if err := g.barrier(ctx, within); err != nil { // it may lag behind its promotion
		return withCertainty(err, false)
	}
	return g.refuseLearner(ctx, g.self)
}
