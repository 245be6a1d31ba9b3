// Command bftnode runs one node of package bftchain on a Pebble store and on loopback. The upgrade tests build
// it from each tree. The nodes 0 to 3 are validators, and the others follow. A node has no peers until
// POST /connect, so that a test can fill its pool or let it vote first.
package main

import (
	"context"
	"flag"
	"io"
	"log"
	"os"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/algorand"
	"github.com/synodkit/synod/consensus/bftchain"
	"github.com/synodkit/synod/consensus/bullshark"
	"github.com/synodkit/synod/consensus/gasper"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/icc"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/modsmart"
	"github.com/synodkit/synod/consensus/mysticeti"
	"github.com/synodkit/synod/consensus/smartbft"
	"github.com/synodkit/synod/consensus/snowman"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store/pebble"
)

const validators = 4

var (
	dir       = flag.String("dir", "", "the store's directory")
	index     = flag.Int("index", 0, "the node's number")
	firstPort = flag.Int("port", 0, "the network's first port; each node has one for its API, and the next for peers")
	start     = flag.Int64("start", 0, "the time of the genesis, in Unix milliseconds")
	protocol  = flag.String("consensus", "tendermint", "the protocol")
	prune     = flag.Bool("prune", false, "keep only a few blocks")
	relay     = flag.Bool("relay", true, "exchange pending transactions with peers")
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	flag.Parse()
	go func() { // no node outlives its test
		_, _ = io.Copy(io.Discard, os.Stdin)
		os.Exit(0)
	}()
	log.Fatal(registry.Run(context.Background(), func(ctx context.Context, s *registry.Scope) error {
		c := configure()
		c.Store = must(pebble.Open(s, *dir, pebble.Config{}))
		n, err := bftchain.Open(ctx, s, c)
		if err != nil {
			return err
		}
		return serve(ctx, s, n)
	}))
}

func keyOf(i int) sign.PrivateKey { return sign.KeyFromSeed([32]byte{byte(i + 1)}) }

func configure() bftchain.Config[[]string, string] {
	c := bftchain.Config[[]string, string]{
		Protocol: protocolNamed(*protocol), Ledger: words{},
		Genesis:  chain.Genesis{Network: "words", Start: time.UnixMilli(*start).UTC(), SlotLength: 10 * time.Millisecond},
		Evidence: func(context.Context, host.Evidence) { log.Print("OFFENCE: a validator has signed twice") },
		Blame:    func(_ context.Context, peer string, err error) { log.Printf("OFFENCE: %s is blamed: %v", peer, err) },
	}
	if _, traits := c.Protocol.Describe(); traits.Ticks { // it works in each slot
		c.Genesis.SlotLength = 500 * time.Millisecond
	}
	if *prune {
		c.SnapshotEvery, c.Retain = 2, 6
	}
	for i := range validators {
		public := keyOf(i).Public()
		c.Genesis.Keys = append(c.Genesis.Keys, public[:])
	}
	if *index < validators {
		c.Key = keyOf(*index)
	}
	return c
}

func protocolNamed(name string) host.Protocol {
	sampling := snowman.Defaults()
	sampling.AlphaConfidence = sampling.AlphaPreference // the default needs all four validators
	for _, p := range []host.Protocol{
		tendermint.Protocol(), jolteon.Protocol(), smartbft.Protocol(), modsmart.Protocol(), algorand.Protocol(),
		icc.Protocol(), must(sampling.Protocol()), gasper.Protocol(), bullshark.Protocol(), mysticeti.Protocol(),
	} {
		if own, _ := p.Describe(); own == name {
			return p
		}
	}
	log.Fatalf("no protocol has the name %q", name)
	return nil
}
