// Heartbeat is a testnet whose nodes run gossipsub and the Kademlia DHT, both unchanged, on their own libp2p
// hosts. Each node writes to the chain which nodes it hears over each protocol, so that a scenario can check it.
//
//	go -C interop/libp2p/heartbeat run . scenario faults.yaml
//
// docs/guides/run-a-libp2p-protocol.md explains it.
package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/interop/libp2p/heartbeat/beacon"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

type attached = spec.Attached[kvledger.State, kvledger.Tx]

// report is what the node By hears: the names of nodes, with spaces between them.
type report struct {
	By     string
	Gossip string `default:""`
	DHT    string `flag:"dht" default:""`
}

type action struct{ Report *report }

const reports kvledger.Table[string, report] = "reports"

func main() { testnet.Main(program()) }

func program() spec.Ledger[kvledger.State, kvledger.Tx] {
	return kvledger.App[action]{
		Name: "heartbeat", Rules: 2, Tables: []kvledger.Queryable{reports},
		Execute: func(c *kvledger.Context, x action) error {
			reports.Set(c, x.Report.By, *x.Report)
			return nil
		},
	}.Spec().Attach("beacon", start)
}

func start(ctx context.Context, s *registry.Scope, on attached) ([]mesh.Session, error) {
	b, err := beacon.New(ctx, s, on)
	if err != nil {
		return nil, err
	}
	s.Go("report", func(ctx context.Context) error { return reportChanges(ctx, on, b) })
	return nil, nil
}

// reportChanges sends a transaction whenever the node hears other nodes than before.
func reportChanges(ctx context.Context, on attached, b *beacon.Beacon) error {
	for sent := (report{}); ; {
		next, err := stm.Query(ctx, func(tx *stm.Tx) report {
			heard := b.Heard(tx)
			next := report{on.Name, strings.Join(heard.Gossip, " "), strings.Join(heard.DHT, " ")}
			tx.Check(next != sent)
			return next
		})
		if err != nil {
			return err
		}
		name := fmt.Sprint("report ", env.Now(ctx).UnixNano()) // no report is ever repeated
		if _, err := on.Send(ctx, name, "report", spec.Args{"by": next.By, "gossip": next.Gossip, "dht": next.DHT}); err != nil {
			return err
		}
		sent = next
	}
}
