package assure

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
)

// record is what a Network has decided at one height.
type record struct {
	value []byte
	last  time.Duration // when a node last applied it
}

func (n *Network) decided(ctx context.Context, height uint64, value []byte) error {
	if r := n.history[height]; r != nil && !bytes.Equal(r.value, value) {
		return fmt.Errorf("%w at height %d: %.32x and %.32x", ErrDisagreement, height, r.value, value)
	}
	n.history[height] = &record{value, env.Since(ctx, n.began)}
	return nil
}

// stopwatch is a Cluster's default application. A payload begins with the time at which it was made.
type stopwatch struct {
	network *Network
	height  uint64
}

func (a *stopwatch) Prepare(ctx context.Context, _ uint64, bytes int) ([]byte, error) {
	return a.PrepareOn(ctx, nil, bytes)
}

func (a *stopwatch) PrepareOn(ctx context.Context, _ [][]byte, _ int) ([]byte, error) {
	return binary.Append(nil, binary.BigEndian, []int64{int64(env.Since(ctx, a.network.began)), env.Rand(ctx).Int64()})
}

func (*stopwatch) Validate(context.Context, uint64, []byte) error     { return nil }
func (*stopwatch) ValidateOn(context.Context, [][]byte, []byte) error { return nil }

// Merge puts the newest batch first.
func (*stopwatch) Merge(_ context.Context, batches [][]byte) ([]byte, error) {
	return slices.Concat(slices.SortedFunc(slices.Values(batches), func(a, b []byte) int { return bytes.Compare(b, a) })...), nil
}

func (a *stopwatch) Apply(ctx context.Context, d consensus.Decided) (consensus.Outcome, error) {
	a.height = d.Height
	return consensus.Outcome{}, a.network.decided(ctx, d.Height, d.Payload)
}

func (a *stopwatch) Snapshot(context.Context) (consensus.Snapshot, error) {
	return consensus.Snapshot{Height: a.height}, nil
}

func (a *stopwatch) Restore(_ context.Context, s consensus.Snapshot) error {
	a.height = s.Height
	return nil
}

// witness is a Cluster's default state machine. It has no state, and a command's result is the command.
type witness struct{ network *Network }

func (w witness) Apply(ctx context.Context, index uint64, command []byte) ([]byte, error) {
	return command, w.network.decided(ctx, index, bytes.Clone(command))
}

func (witness) OpenSnapshot(context.Context) (host.SnapshotView, error) {
	return host.SnapshotBytes{}, nil
}
func (witness) RestoreSnapshot(context.Context, uint64, io.Reader) error { return nil }
