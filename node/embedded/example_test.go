package embedded_test

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/embedded"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// startValidator starts a node that runs Tendermint and keeps its data in dir.
func startValidator(ctx context.Context, s *registry.Scope, dir string, g chain.Genesis, key sign.PrivateKey,
	host libp2p.HostConfig, dial []string,
) (*node.Node[coin.State, coin.Transfer], error) {
	ledger, initial, err := coin.NewLedger(g)
	if err != nil {
		return nil, err
	}
	return embedded.Start(ctx, s, embedded.Config{Dir: dir, Host: host}, func(st store.Store) (node.Config[coin.State, coin.Transfer], error) {
		engine, err := hosted.New(tendermint.Protocol(), hosted.Config{Genesis: g, Key: key, Store: st})
		return node.Config[coin.State, coin.Transfer]{Genesis: g, K: 10, Ledger: ledger, Initial: initial, Engine: engine, Dial: dial}, err
	})
}

// soleValidator returns a new genesis and the key of its only validator.
func soleValidator() (chain.Genesis, sign.PrivateKey) {
	key := sign.KeyFromSeed([32]byte{1})
	public := key.Public()
	return chain.Genesis{Network: "example", Start: time.Now().UTC().Truncate(time.Second), SlotLength: 50 * time.Millisecond, Keys: [][]byte{public[:]}}, key
}

var errDone = errors.New("the node has made a block")

// A validator that has lost its store does not start, since it could contradict its own votes.
func ExampleStart() {
	dir, err := os.MkdirTemp("", "node")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	g, key := soleValidator()
	_, hostKey, _ := ed25519.GenerateKey(nil) // a real node keeps it, since its address ends in that identity
	host := libp2p.HostConfig{Key: hostKey}
	run := func(ctx context.Context, s *registry.Scope) error {
		n, err := startValidator(ctx, s, dir, g, key, host, nil)
		if err != nil {
			return err
		}
		return stm.Do(ctx, func(tx *stm.Tx) error {
			tx.Check(n.Tip(tx).BlockNo > 0)
			return errDone // ends the scope, and with it the node
		})
	}
	fmt.Println(registry.Run(context.Background(), run))

	if err := os.RemoveAll(filepath.Join(dir, "db")); err != nil {
		panic(err)
	}
	fmt.Println("stale:", errors.Is(registry.Run(context.Background(), run), recovery.ErrStale))
	// Output:
	// the node has made a block
	// stale: true
}
