package abd

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store/pebble"
)

// Three members on TCP and Pebble. One writes, and another reads.
func Example() {
	dir, err := os.MkdirTemp("", "abd")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer os.RemoveAll(dir)
	ctx, cancel := env.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	err = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		defer s.Stop()
		registers, err := openMembers(ctx, s, dir, 3)
		if err != nil {
			return err
		}
		// Repeating a write is safe here only because nobody else writes.
		if err := retry(ctx, func() error { return registers[0].Write(ctx, "hello") }); err != nil {
			return err
		}
		return retry(ctx, func() error {
			data, err := registers[2].Read(ctx)
			if err == nil {
				fmt.Println(data)
			}
			return err
		})
	})
	fmt.Println(err)
	// Output:
	// hello
	// <nil>
}

// openMembers starts n members in one process, each with a host and a store of its own.
func openMembers(ctx context.Context, s *registry.Scope, dir string, n int) ([]*Register, error) {
	var config Config
	networks := make([]*libp2p.Network, n)
	for i := range networks {
		network, err := listen(s)
		if err != nil {
			return nil, err
		}
		networks[i] = network
		config.Members = append(config.Members, network.Self())
		config.Dial = append(config.Dial, network.Addrs()[0])
	}
	registers := make([]*Register, n)
	for i, network := range networks {
		db, err := pebble.Open(s, filepath.Join(dir, strconv.Itoa(i)), pebble.Config{})
		if err != nil {
			return nil, err
		}
		config.Network, config.Store = network, db
		if registers[i], err = Open(ctx, s, config); err != nil {
			return nil, err
		}
	}
	return registers, nil
}

// listen makes a host on loopback with a new key. A real member keeps its key, from which its ID follows.
func listen(s *registry.Scope) (*libp2p.Network, error) {
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		return nil, err
	}
	return libp2p.Listen(s, libp2p.HostConfig{Key: key})
}

// retry repeats an operation, which can fail while the members are still connecting.
func retry(ctx context.Context, operation func() error) error {
	for {
		err := operation()
		if err == nil || env.Sleep(ctx, 100*time.Millisecond) != nil {
			return err
		}
	}
}
