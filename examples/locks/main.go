package main

import (
	"bufio"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/stm"
)

func main() {
	var config service.Config
	flag.StringVar(&config.Dir, "dir", "", "the member's directory")
	flag.Uint64Var(&config.Version, "build", 2, "the version of the program, 1 or 2")
	flag.Parse()
	config.Peers = flag.Args()
	if err := run(context.Background(), config); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, config service.Config) error {
	switch {
	case len(config.Peers) == 0:
		id, err := service.Init(config.Dir)
		fmt.Println(id)
		return err
	case config.Version == 1:
		m := locksV1{service.NewMap[string, lockV1]()}
		return serve(ctx, config, m, m.Map)
	case config.Version == 2:
		m := newLocks()
		return serve(ctx, config, m, m.held)
	}
	return fmt.Errorf("the build is %d, it must be 1 or 2", config.Version)
}

// lookup is the name of the query for a lock.
const lookup = "lookup"

func serve[C, L any](ctx context.Context, config service.Config, m service.Machine[C, L], held *service.Map[string, L]) error {
	config.Queries = []service.Handler{service.Query[string, L](lookup).Handle(func(tx *stm.Tx, name string) (L, error) {
		l, _ := held.Get(tx, name)
		return l, nil
	})}
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		replica, err := service.Open(ctx, s, config, m)
		if err != nil {
			return err
		}
		stop := env.AfterFunc(ctx, func() { log.Fatal(context.Cause(ctx)) }) // reading the input cannot be cancelled
		defer stop()
		lines := bufio.NewScanner(os.Stdin)
		for lines.Scan() {
			if l, err := propose(ctx, replica, lines.Text()); err != nil {
				fmt.Println(err)
			} else {
				fmt.Printf("%+v\n", l)
			}
		}
		return lines.Err()
	})
}

func propose[C, L any](ctx context.Context, replica *service.Replica[C, L], line string) (zero L, _ error) {
	var c C
	decoder := json.NewDecoder(strings.NewReader(line))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&c); err != nil {
		return zero, err
	}
	ctx, cancel := env.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	return replica.Propose(ctx, c)
}
