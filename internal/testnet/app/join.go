package app

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node"
)

// nearbyJoinMax bounds a state sync from Links.Nearby. Such a peer may be anybody, and send as slowly as is allowed.
const nearbyJoinMax = 2 * time.Minute

// join fills an empty store with the state of a peer that the node dials, else of one in the local
// network. If none has a state, the store stays empty, which is an error only with a pin.
func (p *Prepared) join(ctx context.Context, links Links) error {
	asked, err := p.ledger.join(ctx, p, links)
	if links.Nearby != nil && foundNoState(err) {
		links.Dial = links.Nearby(ctx)
		short, cancel := env.WithTimeout(ctx, nearbyJoinMax)
		defer cancel()
		switch askedNearby, nearbyErr := p.ledger.join(short, p, links); {
		case nearbyErr != nil && short.Err() != nil && ctx.Err() == nil:
			asked, err = true, fmt.Errorf("%w; no state from the local network within %v", err, nearbyJoinMax)
		case !foundNoState(nearbyErr):
			err = nearbyErr
		case askedNearby:
			asked, err = true, fmt.Errorf("%w; in the local network: %w", err, nearbyErr)
		}
	}
	if !errors.Is(err, node.ErrNotJoined) {
		return err
	}
	if links.Replaying != nil {
		links.Replaying(ctx, asked, err)
	}
	return nil
}

func foundNoState(err error) bool {
	return errors.Is(err, node.ErrNotJoined) || errors.Is(err, node.ErrPinnedJoin)
}
