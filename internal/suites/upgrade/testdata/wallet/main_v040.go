// Command wallet pays one token exactly once, and prints the outcome. The upgrade tests build it from each tree.
//
//	wallet URL KEY-FILE JOURNAL NAME PAYEE
package main

import (
	"context"
	"encoding/hex"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/examples/stake"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/client"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store/pebble"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func fromHex(text string) [32]byte { return [32]byte(must(hex.DecodeString(strings.TrimSpace(text)))) }

func main() {
	url, keyFile, dir, name, payee := os.Args[1], os.Args[2], os.Args[3], os.Args[4], os.Args[5]
	app := stake.App()
	key := sign.KeyFromSeed(fromHex(string(must(os.ReadFile(keyFile)))))
	envelope := kvledger.Envelope{Key: key, Fee: app.DefaultFee}
	payment := stake.Op{Send: &stake.Payment{To: fromHex(payee), Amount: 1}}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	must(0, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		journal := must(pebble.Open(s, dir, pebble.Config{}))
		outcome := must(client.SendOnce(ctx, must(client.New(url)), journal, name, app, envelope, payment))
		fmt.Println(outcome.ID, outcome.Height)
		return nil
	}))
}
