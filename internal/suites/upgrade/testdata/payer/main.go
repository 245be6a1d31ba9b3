// Command payer is a chain with two named attachments, which pay from their own accounts and note the hashes.
// The upgrade tests build it from each tree. v0.10.0 gets the files of the folder v0100 in place of today's.
package main

import (
	"context"
	"fmt"
	"net/http"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/bank"
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store"
)

type payment struct {
	To     sign.PublicKey
	Amount uint64
}

type attached = spec.Attached[kvledger.State, kvledger.Tx]

func main() {
	app := kvledger.App[payment]{
		Name: "payer", Tables: bank.Tables(), Balance: bank.Balance[sign.PublicKey], Init: fund,
		Execute: func(c *kvledger.Context, x payment) error { return bank.Send(c, c.Sender, x.To, x.Amount) },
	}
	amount := spec.Field{Name: "amount", Kind: spec.Number, Default: "1"}
	testnet.Main(app.Spec().Attach("wages", start, amount).Attach("rent", start, amount))
}

func fund(c *kvledger.Context, g kvledger.Genesis) error {
	for _, account := range g.Accounts {
		if err := bank.Mint(c, account, 1000); err != nil {
			return err
		}
	}
	return nil
}

// start serves POST /NAME?to=ADDRESS, which pays and notes the hash under that name, and GET /NAME, which
// reads the note.
func start(_ context.Context, _ *registry.Scope, on attached) ([]mesh.Session, error) {
	on.Routes.HandleFunc("/{name}", func(w http.ResponseWriter, r *http.Request) {
		var err error
		if r.Method == http.MethodPost {
			err = pay(r.Context(), on, r.PathValue("name"), r.FormValue("to"))
		}
		var note []byte
		if err == nil {
			note, err = on.Store.Get([]byte(r.PathValue("name")))
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		w.Write(note)
	})
	return nil, nil
}

func pay(ctx context.Context, on attached, name, to string) error {
	hash, err := send(ctx, on, name, spec.Args{"to": to, "amount": on.Options["amount"]})
	if err != nil {
		return err
	}
	batch := new(store.Batch)
	batch.Put([]byte(name), fmt.Appendf(nil, "%x", hash[:]))
	ticket, err := on.Store.Apply(ctx, batch, store.Durable)
	if err != nil {
		return err
	}
	return ticket.Wait(ctx)
}
