package service_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/stm"
)

type counters struct{ *service.Map[string, int] }

func (c counters) Apply(ctx context.Context, _ uint64, name string) (int, error) {
	return stm.Query(ctx, func(tx *stm.Tx) int {
		n, _ := c.Get(tx, name)
		c.Set(tx, name, n+1)
		return n + 1
	})
}

// alone runs body with the configuration of a cluster of one member.
func alone(body func(ctx context.Context, s *registry.Scope, config service.Config) error) {
	dir, err := os.MkdirTemp("", "service")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	id, err := service.Init(dir)
	if err != nil {
		panic(err)
	}
	config := service.Config{Dir: dir, Peers: []string{string(id) + "@127.0.0.1:0"}, Timeout: 100 * time.Millisecond}
	if err := registry.Run(context.Background(), func(ctx context.Context, s *registry.Scope) error { return body(ctx, s, config) }); err != nil {
		panic(err)
	}
}

func ExampleRead() {
	alone(func(ctx context.Context, s *registry.Scope, config service.Config) error {
		state := counters{service.NewMap[string, int]()}
		replica, err := service.Open(ctx, s, config, state)
		if err != nil {
			return err
		}
		for range 3 {
			s.Go("visitor", func(ctx context.Context) error { _, err := replica.Propose(ctx, "visits"); return err })
		}
		n, err := service.Read(ctx, replica, func(tx *stm.Tx) int {
			n, _ := state.Get(tx, "visits")
			tx.Check(n >= 3) // waiting makes it a watch
			return n
		})
		fmt.Println(n)
		return err
	})
	// Output: 3
}

func ExampleDial() {
	alone(func(ctx context.Context, s *registry.Scope, config service.Config) error {
		state, clientDir := counters{service.NewMap[string, int]()}, filepath.Join(config.Dir, "client")
		clientID, err := service.Init(clientDir)
		if err != nil {
			return err
		}
		access := map[service.ID]service.Access{}
		config.Authorize = func(peer service.ID) service.Access { return access[peer] }

		const count service.Query[string, int] = "count"
		config.Queries = []service.Handler{count.Handle(func(tx *stm.Tx, name string) (int, error) {
			n, _ := state.Get(tx, name)
			return n, nil
		})}
		access[clientID] = service.WriteAccess

		replica, err := service.Open(ctx, s, config, state)
		if err != nil {
			return err
		}
		peers := replica.Node().Addresses()

		client, err := service.Dial[string, int](ctx, s, service.ClientConfig{Dir: clientDir, Peers: peers})
		if err != nil {
			return err
		}
		fmt.Println(client.Propose(ctx, "visits"))
		fmt.Println(count.Ask(ctx, client, "visits"))
		return nil
	})
	// Output:
	// 1 <nil>
	// 1 <nil>
}
