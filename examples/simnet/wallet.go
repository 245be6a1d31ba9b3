package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/sim/scenario"
	"github.com/synodkit/synod/stm"
)

const (
	loadMax   = 1000             // transfers a second
	submitMax = 10 * time.Second // for a node to accept one
)

// wallet is an account whose owner uses one node only.
type wallet struct {
	key      sign.PrivateKey
	address  coin.Address
	at       *machine
	promised *stm.Var[uint64] // transfers that the node has accepted: it must never forget one
}

func newWallet(at *machine, key sign.PrivateKey) *wallet {
	return &wallet{key, coin.AddressOf(key.Public()), at, stm.NewVar(uint64(0)).Label("wallet")}
}

// known is how many of its transfers the node knows of, on its chain or waiting: at least those it has accepted.
func (x *wallet) known(tx *stm.Tx, n *core.Node) (uint64, error) {
	known, promised := core.Account(tx, n, x.address).Next, x.promised.Get(tx)
	if known < promised {
		return known, fmt.Errorf("%s has accepted %d transfers of an account and knows of %d", x.at.name(), promised, known)
	}
	return known, nil
}

// trade hands in a transfer to machine i after each time drawn from 0 to twice mean, from its wallets in turn.
func (w *world) trade(ctx context.Context, i int, mean time.Duration) error {
	for from := i; ; from += w.nodes {
		if from >= len(w.wallets) {
			from = i
		}
		if err := env.Sleep(ctx, time.Duration(env.Rand(ctx).Int64N(2*int64(mean)))); err != nil {
			return err
		}
		x, to := w.wallets[from], w.wallets[(from+1)%len(w.wallets)]
		err := scenario.Op(ctx, "transfer at "+string(x.at.name()), func(ctx context.Context) error { return x.pay(ctx, to.address) })
		if err != nil {
			return err
		}
	}
}

// pay hands in one transfer. That a node is down, or crashes meanwhile, is no error: nothing was promised then.
func (x *wallet) pay(ctx context.Context, to coin.Address) error {
	var n *core.Node
	nonce, err := stm.Atomically(ctx, func(tx *stm.Tx) (uint64, error) {
		n = x.at.node(tx)
		tx.Check(n != nil)
		return x.known(tx, n)
	})
	if err != nil {
		return err
	}
	t := coin.Sign(x.key, x.at.world.genesis, coin.Transfer{To: to, Amount: 1, Fee: coin.FeeMin, Nonce: nonce})
	within, cancel := env.WithTimeout(ctx, submitMax)
	defer cancel()
	if _, err := n.Pool().Submit(within, t.Bytes()); err != nil {
		if ctx.Err() == nil && (within.Err() != nil || errors.Is(err, mempool.ErrClosed)) {
			return nil
		}
		return err
	}
	return stm.Do(env.WithoutCancel(ctx), func(tx *stm.Tx) error { x.promised.Set(tx, nonce+1); return nil })
}
