// Package beacon is an attachment that runs gossipsub and the Kademlia DHT on a node's libp2p host. Each node
// sends heartbeats over both, and knows which nodes it has lately heard over each.
package beacon

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

const (
	interval = 500 * time.Millisecond // between two heartbeats
	silence  = 4 * time.Second        // after which a node counts as gone
)

type attached = spec.Attached[kvledger.State, kvledger.Tx]

// Heard lists the nodes whose heartbeats arrive over each protocol, with this node among them.
type Heard struct{ Gossip, DHT []string }

// Beacon is one start of the attachment.
type Beacon struct {
	name        string
	gossip, dht heartbeats
}

// Start is the attachment's start function.
func Start(ctx context.Context, s *registry.Scope, on attached) ([]mesh.Session, error) {
	_, err := New(ctx, s, on)
	return nil, err
}

// New starts both protocols in s, and adds the route GET /heard.
func New(ctx context.Context, s *registry.Scope, on attached) (*Beacon, error) {
	h, err := on.Libp2p(s)
	if err != nil {
		return nil, err
	}
	b := &Beacon{name: on.Name}
	if err := b.startGossip(ctx, s, h); err != nil {
		return nil, err
	}
	on.Routes.HandleFunc("GET /heard", func(w http.ResponseWriter, r *http.Request) {
		_ = json.NewEncoder(w).Encode(stm.Peek(r.Context(), b.Heard)) // the client may have gone
	})
	return b, b.startDHT(s, h)
}

// Heard returns the nodes that are heard now.
func (b *Beacon) Heard(tx *stm.Tx) Heard { return Heard{b.gossip.recent(tx), b.dht.recent(tx)} }

// heartbeats holds the time of each node's newest heartbeat. An open network would have to bound the names,
// and check who may use each.
type heartbeats struct {
	newest stm.Var[map[string]time.Time]
}

func (h *heartbeats) note(ctx context.Context, node string, at time.Time) {
	stm.Commit(ctx, func(tx *stm.Tx) {
		newest := map[string]time.Time{}
		maps.Copy(newest, h.newest.Get(tx))
		newest[node] = at
		h.newest.Set(tx, newest)
	})
}

func (h *heartbeats) recent(tx *stm.Tx) []string {
	newest := h.newest.Get(tx)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(newest)), func(node string) bool {
		return env.Reached(tx, newest[node].Add(silence))
	})
}

// repeat returns a task that calls f after each interval.
func repeat(f func(context.Context)) func(context.Context) error {
	return func(ctx context.Context) error {
		for {
			if err := env.Sleep(ctx, interval); err != nil {
				return err
			}
			f(ctx)
		}
	}
}
