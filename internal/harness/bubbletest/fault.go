package bubbletest

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/env"
)

const (
	// A power cut strikes within so many packets of a machine, or after cutWithin if it sends fewer.
	cutPacketsMax = 30
	cutWithin     = 2 * time.Second
)

// Fault disturbs a cluster for a while, and then repairs it.
type Fault struct {
	Name   string
	inject func(context.Context, *cluster) error
}

// Faults returns one fault of each kind. QUIC connections survive the first partition, and time out
// in the second, after 30 s.
func Faults() []Fault {
	return []Fault{Partition(8 * time.Second), Partition(32 * time.Second), PowerCutOfOne(), PowerCutOfAll(), Loss(30, 4*time.Second)}
}

// Partition separates a random half of the machines, rounded down, from the others.
func Partition(d time.Duration) Fault {
	return Fault{fmt.Sprint("partition of ", d), func(ctx context.Context, c *cluster) error {
		c.network.Partition(env.Rand(ctx).Perm(len(c.boots))[:len(c.boots)/2]...)
		defer c.network.Partition()
		return env.Sleep(ctx, d)
	}}
}

// Loss drops a share of all packets.
func Loss(percent int, d time.Duration) Fault {
	return Fault{fmt.Sprintf("loss of %d%% for %v", percent, d), func(ctx context.Context, c *cluster) error {
		c.network.SetLoss(percent)
		defer c.network.SetLoss(0)
		return env.Sleep(ctx, d)
	}}
}

// PowerCutOfOne restarts a random machine. Its disk keeps a random half of the unsynced blocks.
func PowerCutOfOne() Fault {
	return Fault{"power cut of one machine", func(ctx context.Context, c *cluster) error {
		return c.cutPower(ctx, 50, c.boots[env.Rand(ctx).IntN(len(c.boots))])
	}}
}

// PowerCutOfAll restarts all machines, which fail one after the other. Their disks keep only what
// was synced.
func PowerCutOfAll() Fault {
	return Fault{"power cut of all machines", func(ctx context.Context, c *cluster) error {
		return c.cutPower(ctx, 0, c.boots...)
	}}
}

func (c *cluster) cutPower(ctx context.Context, keepPercent int64, boots ...*Boot) error {
	for _, b := range boots {
		b.keepPercent.Store(keepPercent)
		b.packetsLeft.Store(1 + env.Rand(ctx).Int64N(cutPacketsMax))
	}
	if err := env.Sleep(ctx, cutWithin); err != nil {
		return err
	}
	for _, b := range boots {
		b.cut()
		if b.cutErr != nil {
			return b.cutErr
		}
	}
	for _, b := range boots {
		b.stop()
		<-b.ended
	}
	for _, b := range boots {
		c.powerOn(ctx, b.Machine, b.left)
	}
	return nil
}
