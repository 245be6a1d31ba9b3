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

// knows reports whether a peer is among the replicas, or is authorized.
func (s *server) knows(ctx context.Context, peer ID) bool {
	replica := peek(ctx, func(tx *stm.Tx) bool {
		member, _ := s.view.lookUp(tx, peer)
		_, contact := findAddress(s.links.contacts.Get(tx), peer)
		return member || contact
	})
	return replica || s.config.Authorize != nil && s.config.Authorize(peer) > NoAccess
}

func (s *server) authorize(ctx context.Context, peer ID, op wire.Op) error {
	var member, joined bool
	update(ctx, func(tx *stm.Tx) { member, joined = s.view.lookUp(tx, peer) })
	access := NoAccess
	if member && s.traits.Byzantine {
		access = WriteAccess
	} else if member {
		access = AdminAccess
	}
	if access < AdminAccess && s.config.Authorize != nil {
		access = max(access, s.config.Authorize(peer))
	}
	needed, action := accessFor(op)
	switch id := s.identity.load(ctx); {
	case id.Version == 0 || !joined && !id.Joiner:
		return unavailable("%s is starting", s.self)
	case !joined && (op == wire.Hello || op == wire.Ping) && hasMember(peek(ctx, s.view.seeds), peer):
		return nil
	case !joined:
		return unavailable("%s has not joined yet", s.self)
	case access == NoAccess || !member && (op == wire.Ping || op == wire.Offer || op == wire.Genesis || op == wire.Seed || op == wire.Decode):
		return marked(fmt.Errorf("%w: %s is neither a member of %q nor authorized by %s", ErrDenied, peer, s.name, s.self), ErrNotMember)
	case access < needed:
		return fmt.Errorf("%w: %s may not %s %q", ErrDenied, peer, action, s.name)
	}
	return nil
}

// permit checks a write that authorize has allowed. Where that rests on the peer's membership, it asks
// for the current members, since this replica may not have seen a removal or a demotion yet. Only the
// leader takes a log's forwarded requests, unless they have relays left.
func (s *server) permit(ctx context.Context, request wire.Request) error {
	peer := request.Caller
	needed, _ := accessFor(request.Op)
	if needed == ReadAccess {
		return nil
	}
	isMember := func(tx *stm.Tx) bool {
		member, _ := s.view.lookUp(tx, peer)
		return member
	}
	member := peek(ctx, isMember)
	screened := request.Op == wire.Propose && s.config.Admit.enabled()
	granted := s.config.Authorize != nil && s.config.Authorize(peer) >= needed
	current := s.traits.Log && request.Forwarded && request.Relays == 0
	if !current && (!granted || member && (screened || s.config.ReadOnlyLearners)) {
		if _, err := s.attempt(ctx, wire.Request{Op: wire.Barrier, Within: request.Within}); err != nil {
			return withCertainty(err, false)
		}
		if err := s.authorize(ctx, peer, request.Op); err != nil {
			return err
		}
		member = peek(ctx, isMember)
	}
	if screened && !member {
		return s.admitClient(ctx, request)
	}
	return s.refuseLearner(ctx, peer)
}

// admitClient shows Config.Admit the commands of a proposal as Apply would get them.
func (s *server) admitClient(ctx context.Context, request wire.Request) error {
	plain, err := s.checkBatch(request.Body)
	if err != nil {
		return err
	}
	// Clients of all releases name a session by a nonce. A longer name could be that of somebody's key.
	if !plain.Keyed && [nonceBytes]byte(plain.Session[nonceBytes:]) != [nonceBytes]byte{} {
		return fmt.Errorf("%w: the name of the session has over %d bytes", ErrInvalid, nonceBytes)
	}
	sparse, err := s.admission.decode(request)
	if err == nil {
		err = s.config.Admit.check(request.Caller, sparse, s.build.commands, codec.Exact)
	}
	if err == nil && !s.applier.active.Load(ctx).sparse() { // either form may be applied
		err = s.config.Admit.check(request.Caller, plain, s.build.commands, codec.IgnoreUnknown)
	}
	if request.Voters != 0 && errors.Is(err, ErrDenied) { // another voter may admit it; see quorumRemote.refusedByAll
		return marked(splitIfRefused(plain, err), ErrUncertain)
	}
	return splitIfRefused(plain, err)
}

// refuseLearner returns an error if a peer is a read-only learner.
func (s *server) refuseLearner(ctx context.Context, peer ID) error {
	if peek(ctx, func(tx *stm.Tx) bool { return s.view.readOnly(tx, peer) }) {
		return fmt.Errorf("%w: %s is a read-only learner of %q; use a voter", ErrDenied, peer, s.name)
	}
	return nil
}

// checkWritable returns an error if this member is a read-only learner.
func (s *server) checkWritable(ctx context.Context, within time.Duration) error {
	if s.refuseLearner(ctx, s.self) == nil {
		return nil
	}
	if err := s.barriers.wait(ctx, within); err != nil { // it may lag behind its promotion
		return withCertainty(err, false)
	}
	return s.refuseLearner(ctx, s.self)
}
