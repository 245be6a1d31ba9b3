package kvledger_test

import (
	"context"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/store"
)

type (
	config  = node.Config[kvledger.State, kvledger.Tx]
	replica = node.Node[kvledger.State, kvledger.Tx]
	cluster = nodetest.Cluster[kvledger.State, kvledger.Tx]

	op struct {
		Pay *payment
		Run *script
	}
	payment struct {
		To     sign.PublicKey
		Amount uint64
	}
	script struct{ Name string }
	// scripts are the functions that a test's transactions can run.
	scripts map[string]func(*kvledger.Context) error
)

const (
	balances kvledger.Table[sign.PublicKey, uint64] = "balances"
	notes    kvledger.Table[string, string]         = "notes"

	funds = 1_000_000
)

func TestMain(m *testing.M) {
	long.CollectLess()
	registrytest.NoLeaks(m)
}

func key(i int) sign.PrivateKey    { return kvledgertest.Key(i) }
func run(name string) op           { return op{Run: &script{name}} }
func pay(to int, amount uint64) op { return op{Pay: &payment{key(to).Public(), amount}} }

func balance(c *kvledger.Context, account sign.PublicKey) uint64 {
	n, _ := balances.Get(c, account)
	return n
}

func debit(c *kvledger.Context, amount uint64) error {
	has := balance(c, c.Sender)
	if has < amount {
		return kvledger.Refusal("insufficient funds")
	}
	balances.Set(c, c.Sender, has-amount)
	return nil
}

func bank(all scripts) kvledger.App[op] {
	return kvledger.App[op]{
		Name: "bank", Balance: balance,
		Init: func(c *kvledger.Context, g kvledger.Genesis) error {
			for _, account := range g.Accounts {
				balances.Set(c, account, funds)
			}
			return nil
		},
		Charge: func(c *kvledger.Context) error { return debit(c, c.Fee) },
		Execute: func(c *kvledger.Context, x op) error {
			if x.Run != nil {
				return all[x.Run.Name](c)
			}
			err := debit(c, x.Pay.Amount)
			balances.Set(c, x.Pay.To, balance(c, x.Pay.To)+x.Pay.Amount) // vanishes after an error
			return err
		},
	}
}

func funded(accounts int) (g kvledger.Genesis) {
	for i := range accounts {
		g.Accounts = append(g.Accounts, key(i).Public())
	}
	return g
}

// underRules0 returns the genesis of a chain that an App without Rules has founded before Rules 2.
func underRules0(g kvledger.Genesis) kvledger.Genesis {
	g.Rules0 = true
	return g
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func view[T any](s kvledger.State, read func(*kvledger.Context) T) (v T) {
	err := s.View(func(c *kvledger.Context) error { v = read(c); return nil })
	return must(v, err)
}

func balanceIn(s kvledger.State, account int) uint64 {
	return view(s, func(c *kvledger.Context) uint64 { return balance(c, key(account).Public()) })
}

// bare is a ledger without a node.
type bare struct {
	config
	app kvledger.App[op]
}

func openBare(app kvledger.App[op], content kvledger.Genesis, st store.Store) bare {
	g := nodetest.Genesis(time.Unix(1e9, 0), 4)
	g.Ledger = app.Genesis(content)
	cfg := must(app.Open(context.Background(), spec.Node{Genesis: g, Store: st}))
	cfg.Genesis = g
	return bare{cfg, app}
}

func (b bare) sign(from int, nonce, fee uint64, x op) []byte {
	return must(b.app.Sign(kvledger.Envelope{Genesis: b.Genesis.Hash(), Key: key(from), Nonce: nonce, Fee: fee}, x))
}

func (b bare) propose(s kvledger.State, slot chain.Slot, raws ...[]byte) chain.Block {
	var txs []kvledger.Tx
	for _, raw := range raws {
		txs = append(txs, must(b.Ledger.Parse(raw)))
	}
	return blockOf(slot, b.Ledger.Body(s, slot, txs))
}

func blockOf(slot chain.Slot, body []byte) chain.Block {
	fields := chain.Fields{Slot: slot, BlockNo: chain.BlockNo(slot), BodyHash: chain.HashOf(body), BodySize: uint32(len(body))}
	return must(chain.NewBlock(chain.NewHeader(fields, nil), body))
}
