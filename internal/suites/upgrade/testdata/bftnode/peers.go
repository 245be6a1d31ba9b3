package main

import (
	"context"
	"crypto/ed25519"
	"fmt"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
)

func apiPort(i int) int { return *firstPort + 2*i }

func peerAddress(i int) string { return fmt.Sprint("/ip4/127.0.0.1/tcp/", apiPort(i)+1) }

func peerKey(i int) ed25519.PrivateKey {
	seed := [ed25519.SeedSize]byte{byte(i + 1), 1}
	return ed25519.NewKeyFromSeed(seed[:])
}

// runMesh listens for peers, and dials the validators.
func runMesh(ctx context.Context, s *registry.Scope, n *bftNode) error {
	c := mesh.Config{Sessions: n.Sessions}
	if !*relay {
		c.Sessions = n.Replica.Sessions()
	}
	for i := range validators {
		if i != *index {
			id := must(peer.IDFromPrivateKey(must(crypto.UnmarshalEd25519PrivateKey(peerKey(i)))))
			c.Dial = append(c.Dial, peerAddress(i)+"/p2p/"+id.String())
		}
	}
	c.Network = must(libp2p.Listen(s, libp2p.HostConfig{Key: peerKey(*index), Listen: peerAddress(*index)}))
	return mesh.Run(ctx, c)
}
