package service

import (
	"context"
	"slices"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/service/internal/wire"
	"github.com/synodkit/synod/stm"
)

// followContacts publishes the peers' addresses. A removed member stays for a moment, so that it
// learns of its removal.
func (g *group) followContacts(ctx context.Context) error {
	for previous := []address(nil); ; {
		peers := peek(ctx, g.peers)
		var current []address
		for _, m := range peers {
			if a, err := g.config.Node.parse(m.Address); err == nil && a.id == m.ID {
				current = append(current, a)
			}
			if a, ok := findAddress(g.configured, m.ID); ok && a.text != m.Address {
				current = append(current, a)
			}
		}
		changed := func(tx *stm.Tx) bool { return !slices.Equal(peers, g.peers(tx)) }
		set(ctx, g.contacts, slices.Concat(current, previous))
		if err := awaitFor(ctx, 2*g.config.Timeout, changed); err != nil {
			return err
		}
		set(ctx, g.contacts, current)
		if err := await(ctx, changed); err != nil {
			return err
		}
		previous = current
	}
}

// ask makes one call to another replica.
func (g *group) ask(ctx context.Context, peer ID, request wire.Request) (wire.Response, error) {
	ctx, cancel := env.WithTimeout(ctx, request.Within)
	defer cancel()
	var a address
	if request.Op == wire.Ping { // dialling shows why there is no connection
		a, _ = findAddress(g.contacts.Load(ctx), peer)
	} else if request.Op == wire.Seed {
		a, _ = findAddress(g.configured, peer)
	}
	return received(g.pool.Call(ctx, peer, a.dial, request))
}
