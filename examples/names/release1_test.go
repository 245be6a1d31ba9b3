package main

import (
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
)

// This file is the next release of the program. TestLifeCycle builds it in a module of its own.

type record struct {
	Owner    sign.PublicKey
	Until    int64
	Renewals uint32
}

const records kvledger.Table[string, record] = "names"

func nextApp() kvledger.App[op] {
	next := app().Next()
	next.Rules = 2
	next.Tables = []kvledger.Queryable{records, spent}
	next.Execute = executeNext
	next.Migrate = func(c *kvledger.Context) error {
		for name, l := range names.All(c) {
			records.Set(c, name, record{Owner: l.Owner, Until: l.Until})
		}
		return nil
	}
	return next
}

func executeNext(c *kvledger.Context, x op) error {
	if x.Register == nil {
		return execute(c, x)
	}
	r, _ := records.Get(c, x.Register.Name)
	switch {
	case r.Owner == c.Sender:
		r.Renewals++
	case r.Until > c.Time.Unix():
		return kvledger.Refusal("the name is taken")
	default:
		r = record{Owner: c.Sender}
	}
	r.Until = c.Time.AddDate(1, 0, 0).Unix()
	records.Set(c, x.Register.Name, r)
	c.Emit("registered", x.Register.Name)
	return nil
}
