package main

import (
	"context"
	"crypto/ed25519"
	"flag"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func main() {
	dial := flag.String("dial", "", "addresses of other nodes, separated by spaces")
	flag.Parse()
	if err := run(context.Background(), os.Stdout, strings.Fields(*dial), flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "pow:", err)
		os.Exit(1)
	}
}

// run submits words to a new node, and runs it on loopback until ctx ends.
func run(ctx context.Context, out io.Writer, dial, submit []string) error {
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		return err
	}
	host, err := libp2p.NewHost(libp2p.HostConfig{Key: key})
	if err != nil {
		return err
	}
	defer host.Close()
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		n, err := start(ctx, s, store.NewMemory())
		if err != nil {
			return err
		}
		for _, word := range submit {
			if _, err := n.pool.Submit(ctx, []byte(word)); err != nil {
				return err
			}
		}
		network, err := libp2p.Bind(s, host, libp2p.Config{Protocols: mesh.Protocols(n.sessions)})
		if err != nil {
			return err
		}
		fmt.Fprintln(out, "listening on", network.Addrs()[0])
		s.Go("print", func(ctx context.Context) error { return printTips(ctx, out, n) })
		return mesh.Run(ctx, mesh.Config{
			Network:  network,
			Sessions: n.sessions,
			Dial:     dial,
			Scores:   peers.NewLedger(peers.Config{}),
			Tracer:   func(_ context.Context, f mesh.Failed) { fmt.Fprintln(os.Stderr, f.Err) },
		})
	})
}

func printTips(ctx context.Context, out io.Writer, n *node) error {
	var printed chain.Tip
	for {
		at, err := stm.Query(ctx, func(tx *stm.Tx) chainsel.Selection[[]string] {
			tx.Check(n.chain.Tip(tx) != printed)
			return n.chain.Selection(tx)
		})
		if err != nil {
			return err
		}
		printed = at.Tip()
		fmt.Fprintf(out, "block %d: %q\n", printed.BlockNo, at.State)
	}
}
