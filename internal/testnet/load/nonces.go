package load

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

var errStopped = errors.New("load: stopped")

// open reads each account's nonce from every node and takes the greatest, since one node may have
// pending transfers that the others lack. It returns false if Stop was called first.
func (l *Load) open(ctx context.Context) (bool, error) {
	urls, err := stm.Query(ctx, l.cfg.Nodes)
	if err != nil {
		return false, err
	}
	nonces := make([]uint64, len(l.cfg.Accounts))
	err = registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
		for node := range urls {
			s.Go(fmt.Sprint("node ", node), func(ctx context.Context) error { return l.raiseNonces(ctx, node, nonces) })
		}
		return nil
	}, registry.WithName("nonces"))
	if errors.Is(err, errStopped) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	r := rand.New(rand.NewPCG(env.Rand(ctx).Uint64(), 0)) // shared by the senders, under mu
	l.mark(func() { l.planner = newPlanner(nonces, len(urls), r) })
	return true, nil
}

// raiseNonces raises nonces to those of a node. It makes one request at a time, since a node with
// a low file limit leaves further connections waiting.
func (l *Load) raiseNonces(ctx context.Context, node int, nonces []uint64) error {
	for i, address := range l.cfg.Accounts {
		next, err := l.awaitNonce(ctx, node, address)
		if err != nil {
			return err
		}
		l.mark(func() { nonces[i] = max(nonces[i], next) })
	}
	return nil
}

// awaitNonce asks a node until it answers. It returns errStopped after Stop.
func (l *Load) awaitNonce(ctx context.Context, node int, address string) (uint64, error) {
	for p := (pause{}); ; p.begin(env.Now(ctx)) {
		url, err := stm.Atomically(ctx, func(tx *stm.Tx) (string, error) {
			if l.stopped.Get(tx) {
				return "", errStopped
			}
			tx.Check(env.Reached(tx, p.until))
			return l.cfg.Nodes(tx)[node], nil
		})
		if err != nil || l.cfg.SkipDown && url == "" {
			return 0, err
		}
		a, err := l.account(ctx, node, url, address)
		if err == nil || ctx.Err() != nil {
			return a.Next, ctx.Err()
		}
		l.unreached(err)
	}
}

func (l *Load) account(ctx context.Context, node int, url string, address string) (api.Account, error) {
	ctx, cancel := env.WithTimeout(ctx, attemptMax)
	defer cancel()
	c, err := l.target(ctx, node, url)
	if err != nil {
		return api.Account{}, err
	}
	return c.Account(ctx, address)
}
