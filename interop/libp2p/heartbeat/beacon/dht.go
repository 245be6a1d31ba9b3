package beacon

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"time"

	dht "github.com/libp2p/go-libp2p-kad-dht"
	"github.com/libp2p/go-libp2p/core/host"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
)

const queryMax = 2 * time.Second

// startDHT keeps the current time under the node's name, and looks up the names that gossip has ever brought.
func (b *Beacon) startDHT(s *registry.Scope, h host.Host) error {
	handle, err := registry.Acquire(s, "dht", func(context.Context) (*dht.IpfsDHT, error) {
		return dht.New(h, dht.Mode(dht.ModeServer), dht.ProtocolPrefix("/beacon"), dht.NamespacedValidator("heartbeat", newestTime{}))
	}, func(_ context.Context, table *dht.IpfsDHT) error { return table.Close() })
	if err != nil {
		return err
	}
	table := handle.Value()
	s.Go("put", repeat(func(ctx context.Context) {
		ctx, cancel := env.WithTimeout(ctx, queryMax)
		defer cancel()
		now := binary.BigEndian.AppendUint64(nil, uint64(env.Now(ctx).UnixMilli()))
		_ = table.PutValue(ctx, "/heartbeat/"+b.name, now) // it fails while the node has no peers
	}))
	s.Go("get", repeat(func(ctx context.Context) {
		for _, node := range slices.Sorted(maps.Keys(b.gossip.newest.Load(ctx))) {
			b.lookUp(ctx, table, node)
		}
	}))
	return nil
}

func (b *Beacon) lookUp(ctx context.Context, table *dht.IpfsDHT, node string) {
	limited, cancel := env.WithTimeout(ctx, queryMax)
	defer cancel()
	value, _ := table.GetValue(limited, "/heartbeat/"+node) // after a timeout it is the best so far
	if value != nil {
		b.dht.note(ctx, node, time.UnixMilli(int64(binary.BigEndian.Uint64(value))))
	}
}

// newestTime is the DHT's validator for heartbeats, which are Unix times in milliseconds.
type newestTime struct{}

// Validate implements record.Validator.
func (newestTime) Validate(_ string, value []byte) error {
	if len(value) != 8 {
		return fmt.Errorf("a heartbeat has %d bytes, want 8", len(value))
	}
	return nil
}

// Select implements record.Validator.
func (newestTime) Select(_ string, values [][]byte) (int, error) {
	newest := slices.MaxFunc(values, bytes.Compare)
	return slices.IndexFunc(values, func(value []byte) bool { return bytes.Equal(value, newest) }), nil
}
