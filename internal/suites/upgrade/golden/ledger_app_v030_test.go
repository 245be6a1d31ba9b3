package golden

import (
	"errors"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
)

// The recorded files depend on everything in this file.
const (
	balances kvledger.Table[sign.PublicKey, uint64] = "balances"
	notes    kvledger.Table[noteKey, note]          = "notes"
	counts   kvledger.Table[uint16, bool]           = "counts"
)

type action struct{ Name string }

type noteKey struct {
	Rank  int64
	Title string
}

type note struct {
	Author sign.PublicKey
	At     int64
	Tags   []string
}

func notesApp() kvledger.App[action] {
	return kvledger.App[action]{
		Name: "notes", DefaultFee: 3, Execute: execute,
		Init: func(c *kvledger.Context, g kvledger.Genesis) error {
			for _, account := range g.Accounts {
				balances.Set(c, account, 1<<40)
			}
			return nil
		},
		Charge: func(c *kvledger.Context) error {
			balance, _ := balances.Get(c, c.Sender)
			balances.Set(c, c.Sender, balance-c.Fee)
			return nil
		},
		Begin: func(c *kvledger.Context) error {
			c.Emit("begun")
			return nil
		},
		Punish: func(c *kvledger.Context, offender sign.PublicKey) error { return c.SetWeight(offender, 0) },
	}
}

func nextNotesApp(previous kvledger.App[action]) kvledger.App[action] {
	next := previous
	next.Version, next.Previous = 1, previous
	next.Migrate = func(c *kvledger.Context) error {
		for i := range uint16(300) { // more than one page of the key index
			counts.Set(c, i, true)
		}
		return nil
	}
	return next
}

func execute(c *kvledger.Context, a action) error {
	const title = "zero \x00 and é"
	switch a.Name {
	case "write":
		for rank := int64(-3); rank <= 3; rank++ {
			notes.Set(c, noteKey{rank, title}, note{c.Sender, c.Time.Unix(), []string{"a", ""}})
		}
		c.Emit("written", "seven", "notes")
	case "delete":
		notes.Delete(c, noteKey{0, title})
	case "stake":
		return c.SetWeight(c.Sender, 5)
	case "upgrade":
		return c.Upgrade(1, c.Height+2)
	case "refuse":
		return kvledger.Refusal("refused")
	case "fail":
		return errors.New("failed")
	case "panic":
		panic("panicked")
	case "exhaust":
		for i := range uint16(5000) {
			counts.Set(c, i, true)
		}
	}
	return nil
}
