package scenario

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/simcluster"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

type undoFunc = func(ctx context.Context) error

func inject(ctx context.Context, f simcluster.Fault) (undoFunc, error) { return f.Undo, f.Inject(ctx) }

// Pause suspends all tasks of one of the nodes, any if none is named, until the fault is undone.
func Pause(f Fault, nodes ...string) Fault {
	return onNode(f, nodes, func(ctx context.Context, r *run, n Node) (undoFunc, error) {
		machine := r.nodes[n.Name]
		if up, err := stm.Query(ctx, machine.Up); err != nil || !up {
			return nil, errors.Join(err, errNotNow)
		}
		return machine.Resume, machine.Pause(ctx)
	})
}

// Skew steps the clock of one of the nodes, any if none is named, by up to limit either way, and
// steps it back when the fault is undone. See [simnode.Node.StepClock].
func Skew(f Fault, limit time.Duration, nodes ...string) Fault {
	return onNode(f, nodes, func(ctx context.Context, r *run, n Node) (undoFunc, error) {
		const most = time.Duration(math.MaxInt64 / 4)
		if limit <= 0 || limit > most {
			return nil, fmt.Errorf("skew is %v, must be positive and at most %v", limit, most)
		}
		d := time.Duration(env.Rand(ctx).Int64N(2*int64(limit)+1)) - limit
		return inject(ctx, simcluster.Skew(r.nodes[n.Name], d))
	})
}

// Drift makes the clock of one of the nodes, any if none is named, run fast or slow by ppm parts
// per million. Undoing the fault restores the rate; the offset gained meanwhile stays.
func Drift(f Fault, ppm int64, nodes ...string) Fault {
	return onNode(f, nodes, func(ctx context.Context, r *run, n Node) (undoFunc, error) {
		sign := int64(2*env.Choose(ctx, f.Name+" direction", 2) - 1)
		return inject(ctx, simcluster.Drift(r.nodes[n.Name], sign*ppm, n.Clock.DriftPPM))
	})
}

// StallDisk keeps one of the disks from completing any write or sync until the fault is undone.
func StallDisk(f Fault, disks ...*simdisk.Disk) Fault {
	f.do = func(ctx context.Context, r *run) (undoFunc, error) {
		if len(disks) == 0 {
			return nil, errors.New("no disk to stall")
		}
		i := env.Choose(ctx, f.Name, len(disks))
		r.world.Detail(fmt.Sprint("of disk ", i))
		return inject(ctx, simcluster.StallDisk(disks[i]))
	}
	return f
}

// Throttle limits the uplink of one of the nodes until the fault is undone.
func Throttle(f Fault, net *simnet.Net, bytesPerSecond int, nodes ...p2p.PeerID) Fault {
	f.do = func(ctx context.Context, r *run) (undoFunc, error) {
		if len(nodes) == 0 || bytesPerSecond <= 0 {
			return nil, fmt.Errorf("throttle of %d nodes to %d bytes per second, both must be positive", len(nodes), bytesPerSecond)
		}
		id := nodes[env.Choose(ctx, f.Name, len(nodes))]
		r.world.Detail(string(id))
		return inject(ctx, simcluster.Throttle(net, id, bytesPerSecond))
	}
	return f
}

// onNode returns a fault that strikes one of the named nodes, or any node if names is empty.
func onNode(f Fault, names []string, strike func(context.Context, *run, Node) (undoFunc, error)) Fault {
	f.do = func(ctx context.Context, r *run) (undoFunc, error) {
		among := names
		if len(among) == 0 {
			for _, n := range r.Nodes {
				among = append(among, n.Name)
			}
		}
		if len(among) == 0 {
			return nil, errors.New("the scenario has no nodes")
		}
		n, err := r.node(among[env.Choose(ctx, f.Name, len(among))])
		if err != nil {
			return nil, err
		}
		r.world.Detail(n.Name)
		return strike(ctx, r, n)
	}
	return f
}
