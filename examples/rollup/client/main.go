package main

import (
	"context"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/examples/rollup/internal/checkpoint"
	"github.com/synodkit/synod/examples/rollup/internal/explorer"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/peersharing"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/registry"
)

type options struct {
	dial, genesis string
	account       sign.PublicKey
}

func main() {
	var o options
	flag.StringVar(&o.dial, "dial", "", "the address of a node, which ends in /p2p/ID")
	flag.StringVar(&o.genesis, "genesis", "", "the network's genesis.cbor, to get a certificate")
	flag.Func("account", "an address in hexadecimal", func(text string) error { return o.account.UnmarshalText([]byte(text)) })
	flag.Parse()
	err := registry.Run(context.Background(), func(ctx context.Context, s *registry.Scope) error {
		defer s.Stop()
		return o.ask(ctx, s)
	})
	if err != nil {
		fmt.Fprintln(os.Stderr, "client:", err)
		os.Exit(1)
	}
}

func (o options) ask(ctx context.Context, s *registry.Scope) error {
	if o.dial == "" || o.account == (sign.PublicKey{}) {
		return errors.New("--dial and --account are required")
	}
	_, key, _ := ed25519.GenerateKey(nil) // it cannot fail
	network, err := libp2p.Listen(s, libp2p.HostConfig{Key: key, Listen: "none", DialBoth: true})
	if err != nil {
		return err
	}
	statements, err := request.NewEndpoint(ctx, s, network, explorer.Kind, nil)
	if err != nil {
		return err
	}
	certificates, err := request.NewEndpoint(ctx, s, network, checkpoint.Kind, nil)
	if err != nil {
		return err
	}
	s.Go("mesh", func(ctx context.Context) error {
		sessions := []mesh.Session{statements.Session(), certificates.Session()}
		return mesh.Run(ctx, mesh.Config{Network: network, Dial: []string{o.dial}, Sessions: sessions})
	})

	node := peersharing.PeerOf(o.dial)
	statement, err := statements.Call(ctx, node, o.account)
	if err != nil {
		return err
	}
	if err := json.NewEncoder(os.Stdout).Encode(statement); err != nil || o.genesis == "" {
		return err
	}
	answer, err := certificates.Call(ctx, node, statement.Block)
	if err != nil {
		return err
	}
	return o.check(answer, statement.Block)
}

// check trusts only the genesis. The statement itself is the word of the node.
func (o options) check(answer checkpoint.Answer, number chain.BlockNo) error {
	raw, err := os.ReadFile(o.genesis)
	if err != nil {
		return err
	}
	g, err := chain.DecodeGenesis(raw)
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", o.genesis, err)
	case answer.Refusal != "":
		return fmt.Errorf("the node has no certificate: %q", answer.Refusal)
	case answer.Certificate.Block.BlockNo != number || !answer.Certificate.Valid(g):
		return errors.New("the certificate is not valid")
	}
	fmt.Println("certified", answer.Certificate.Block)
	return nil
}
