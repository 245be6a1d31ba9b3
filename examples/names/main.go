package main

import (
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet"
)

type op struct { // Exactly one field is set.
	Register *struct{ Name string }
	Stake    *struct{ Weight uint64 }
	Upgrade  *struct{ Height chain.BlockNo }
}

type lease struct {
	Owner sign.PublicKey
	Until int64
}

const names kvledger.Table[string, lease] = "names"
const spent kvledger.Table[sign.PublicKey, uint64] = "spent"

func charge(c *kvledger.Context) error { // Every key may spend a million.
	n, _ := spent.Get(c, c.Sender)
	if c.Fee > 1_000_000-n {
		return kvledger.Refusal("insufficient funds")
	}
	spent.Set(c, c.Sender, n+c.Fee)
	return nil
}

func execute(c *kvledger.Context, x op) error {
	switch version, _ := c.Version(); {
	case x.Register != nil:
		return register(c, x.Register.Name)
	case x.Stake != nil: // A real chain would demand a deposit.
		return c.SetWeight(c.Sender, x.Stake.Weight)
	case c.Weight(c.Sender) > 0: // A real chain would count votes.
		return c.Upgrade(version+1, x.Upgrade.Height)
	}
	return kvledger.Refusal("only validators may upgrade")
}

func register(c *kvledger.Context, name string) error {
	if l, _ := names.Get(c, name); l.Until > c.Time.Unix() && l.Owner != c.Sender {
		return kvledger.Refusal("the name is taken")
	}
	names.Set(c, name, lease{Owner: c.Sender, Until: c.Time.AddDate(1, 0, 0).Unix()})
	c.Emit("registered", name)
	return nil
}

func app() kvledger.App[op] {
	return kvledger.App[op]{Name: "names", Charge: charge, Execute: execute}
}

func main() { testnet.Main(app().Spec(names, spent)) }
