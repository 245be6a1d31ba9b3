package main

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/node/testnet/spec"
)

func main() { testnet.Main(notary()) }

func notary() spec.Ledger[state, record] {
	return spec.Ledger[state, record]{
		Name: "notary",
		Open: func(_ context.Context, n spec.Node) (node.Config[state, record], error) {
			return node.Config[state, record]{Ledger: rules{n.Genesis.Hash()}, Select: takeTurns}, nil
		},
		Account: state.account,
		Query:   state.text,
		Wallet: spec.Wallet{
			Actions: []spec.Action{{
				Name: "record", Summary: "Record a text under a new title", Sign: signRecord,
				Fields: []spec.Field{
					{Name: "title", Kind: spec.Text, Help: "a title that is not taken", Example: "motto"},
					{Name: "text", Kind: spec.Text, Help: "what to record", Example: "it's on the chain"},
				},
			}},
			Describe: describe,
			Load: func(from, to string, nonce uint64) spec.Args {
				return spec.Args{"title": fmt.Sprint(from, "/", nonce), "text": to}
			},
		},
	}
}
