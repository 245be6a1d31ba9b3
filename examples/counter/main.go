package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/stm"
)

// counters is the state machine. The embedded map takes care of snapshots.
type counters struct{ *service.Map[string, int] }

func (c counters) Apply(ctx context.Context, _ uint64, name string) (int, error) {
	return stm.Query(ctx, func(tx *stm.Tx) int {
		n, _ := c.Get(tx, name)
		c.Set(tx, name, n+1)
		return n + 1
	})
}

func run(ctx context.Context, s *registry.Scope) error {
	config := service.Config{Dir: os.Args[1], Peers: os.Args[2:], Version: 1}
	if len(config.Peers) == 0 {
		id, err := service.Init(config.Dir)
		fmt.Println(id)
		return err
	}
	access := map[service.ID]service.Access{service.ID(os.Getenv("COUNTER_ADMIN")): service.AdminAccess}
	config.Authorize = func(peer service.ID) service.Access { return access[peer] }
	replica, err := service.Open(ctx, s, config, counters{service.NewMap[string, int]()})
	for lines := bufio.NewScanner(os.Stdin); err == nil && lines.Scan(); {
		fmt.Println(replica.Propose(ctx, lines.Text()))
	}
	return err
}

func main() {
	if len(os.Args) < 2 {
		log.Fatal("usage: counter DIR [ID@HOST:PORT ...]")
	}
	if err := registry.Run(context.Background(), run); err != nil {
		log.Fatal(err)
	}
}
