package simcluster

import (
	"cmp"
	"context"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/sim/simnode"
)

// Fault is a disturbance that lasts from Inject to Undo.
type Fault struct {
	Inject, Undo func(context.Context) error
}

// For injects the fault, and undoes it after d or when ctx ends.
func (f Fault) For(ctx context.Context, d time.Duration) error {
	if err := f.Inject(ctx); err != nil {
		return err
	}
	return cmp.Or(env.Sleep(ctx, d), f.Undo(ctx))
}

// Pause suspends a machine's tasks. Its clock runs on, and its connections stay open.
func Pause(m *Machine) Fault { return Fault{m.Pause, m.Resume} }

// StallDisk keeps a disk from completing any write or sync.
func StallDisk(d *simdisk.Disk) Fault { return Fault{d.Pause, d.Resume} }

// Skew steps a clock by d. Undo steps it back.
func Skew(n *simnode.Node, d time.Duration) Fault {
	return setting(d, -d, func(_ context.Context, step time.Duration) error {
		n.StepClock(step)
		return nil
	})
}

// Drift makes a clock run fast by ppm parts per million, or slow if that is negative. Undo sets the
// usual rate, and leaves the offset that the clock has gained.
func Drift(n *simnode.Node, ppm, usual int64) Fault {
	return setting(ppm, usual, func(_ context.Context, ppm int64) error { return n.SetDrift(ppm) })
}

// Throttle limits what is sent from an address.
func Throttle(net *simnet.Net, address p2p.PeerID, bytesPerSecond int) Fault {
	return setting(bytesPerSecond, 0, func(ctx context.Context, rate int) error { return net.Throttle(ctx, address, rate) })
}

// Partition cuts one side off from all other addresses. Both sides notice at once.
func Partition(net *simnet.Net, side []p2p.PeerID) Fault {
	return Fault{func(ctx context.Context) error { return net.Part(ctx, side...) }, net.Heal}
}

// setting returns the fault that calls set with one value, and is undone with another.
func setting[T any](inject, undo T, set func(context.Context, T) error) Fault {
	return Fault{
		Inject: func(ctx context.Context) error { return set(ctx, inject) },
		Undo:   func(ctx context.Context) error { return set(ctx, undo) },
	}
}
