package wallet_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger/wallet"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
)

// pay sends five tokens on the chain that synod up runs.
func pay(ctx context.Context, journal store.Store, key sign.PrivateKey, bob sign.PublicKey) error {
	type payment struct {
		To     sign.PublicKey
		Amount uint64
	}
	send := wallet.Action[payment]{Name: "send", Versions: []uint32{2}}

	w, err := wallet.New("http://127.0.0.1:7700", journal)
	if err != nil {
		return err
	}
	defer w.Close()
	envelope := wallet.Envelope{Key: key, Fee: 11}
	outcome, err := w.SendOnce(ctx, "withdrawal 17", envelope, send, payment{To: bob, Amount: 5})
	if err != nil {
		return err
	}
	fmt.Println(outcome.ID, outcome.Height)
	return nil
}

func Example() {
	var seed [32]byte
	var bob sign.PublicKey

	done := errors.New("done") // ends the scope, which closes the journal
	err := registry.Run(context.Background(), func(ctx context.Context, scope *registry.Scope) error {
		journal, err := pebble.Open(scope, "journal", pebble.Config{})
		if err != nil {
			return err
		}
		if err := pay(ctx, journal, sign.KeyFromSeed(seed), bob); err != nil {
			return err
		}
		return done
	})
	if !errors.Is(err, done) {
		log.Fatal(err)
	}
}
