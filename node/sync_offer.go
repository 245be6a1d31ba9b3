package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/statesync"
)

// measurePatience returns how long a node waits for a peer that is measuring its state: a second for each
// MiB that it would accept, and at least as long as for the default.
func (c *settings) measurePatience() time.Duration {
	return time.Duration(min(max(c.JoinBytesMax>>20, 1<<10), 1<<30)) * time.Second
}

// askForOffer verifies a peer's validators and takes its offer. A peer that must first measure its
// state keeps its turn. Its offer could otherwise lapse before each of its turns, while the others measure.
func (s *stateSync) askForOffer(ctx context.Context, peer p2p.PeerID) error {
	take := func(verify verifyOffer) error { return s.takeOffer(ctx, peer, verify) }
	if err := s.trust.withPeer(ctx, peer, take); !errors.Is(err, statesync.ErrNone) { // which a busy peer answers too
		return err
	}
	s.declined = true
	found, err := s.awaitOffer(ctx, peer)
	if !found {
		return cmp.Or(err, statesync.ErrNone)
	}
	err = s.trust.withPeer(ctx, peer, take)
	if errors.Is(err, statesync.ErrNone) {
		return transient{errBusy}
	}
	return err
}

// awaitOffer reports whether a peer has a state to offer, once it has measured it.
func (s *stateSync) awaitOffer(ctx context.Context, peer p2p.PeerID) (bool, error) {
	clock := env.ClockOf(ctx)
	patience := s.cfg.measurePatience()
	q := snapshotQuestion{Kind: askOffer, Number: uint64(s.trust.offerConfig(peer).Depth)}
	var measuring bool
	for end := clock.Elapsed() + patience; clock.Elapsed() < end; {
		a, err := askOnce(ctx, s.links, peer, snapshotProtocol(), q)
		switch {
		case err != nil && measuring:
			return false, transient{fmt.Errorf("%w; then: %w", errMeasuring, err)}
		case errors.Is(err, p2p.ErrGone):
			return false, transient{err}
		case err != nil: // the peer has not answered, which counts as no offer
			return false, ctx.Err()
		case !a.Busy:
			return a.Found, nil
		case !a.Found:
			return false, transient{errBusy}
		}
		measuring = true
		s.trust.report(ctx, syncing("waiting for a peer to measure its state"))
		if err := env.Sleep(ctx, time.Second); err != nil {
			return false, err
		}
	}
	return false, fmt.Errorf("%w after %v", errMeasuring, patience)
}
