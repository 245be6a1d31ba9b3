package mdns_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p/mdns"
)

// A node tells where it is reached, and hands what it finds to its governor: node.Node.Learn fits Found.
func ExampleRun() {
	ctx, cancel := env.WithTimeout(context.Background(), 10*time.Millisecond) // a node runs it as long as it lives
	defer cancel()
	genesis := [32]byte{0xc0, 0xff, 0xee}
	err := mdns.Run(ctx, mdns.Config{
		Service: mdns.Service(genesis),
		Addrs:   func() []string { return []string{"/ip4/127.0.0.1/tcp/7700/p2p/12D3Koo"} },
		Found:   func(context.Context, string) error { return nil },
	})
	fmt.Println(errors.Is(err, context.DeadlineExceeded))
}

func ExampleService() {
	fmt.Println(mdns.Service([32]byte{0xc0, 0xff, 0xee}))
	// Output: _synod-c0ffee00._udp
}
