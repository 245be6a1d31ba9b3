package bubbletest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/udptest"
	"github.com/synodkit/synod/registry"
)

const (
	latency         = 20 * time.Millisecond
	requestInterval = 500 * time.Millisecond
	requestTimeout  = 2 * time.Second
	checkInterval   = 200 * time.Millisecond
	recoveryMax     = 3 * time.Minute
	lingerMax       = time.Minute // of libp2p's goroutines, after their host was closed
)

// ErrNoProgress says that a workload has not reached its goal within three minutes after a fault.
var ErrNoProgress = errors.New("bubbletest: no progress")

// Workload is a program with its client and its checks. Its methods run concurrently, and an error
// from any of them ends the run.
type Workload interface {
	// Start starts the program on a machine, in s. It is called at each boot.
	Start(ctx context.Context, s *registry.Scope, b *Boot) error
	// Request sends one request to a machine, which may be down. The machines take turns, and ctx
	// ends after two seconds. A request that merely fails is no error.
	Request(ctx context.Context, machine int) error
	// Check verifies the safety properties. It is called five times a second.
	Check(ctx context.Context) error
	// Goal is called when a fault has ended. The function that it returns says what is still missing
	// for recovery, and returns nil once there has been progress.
	Goal() (missing func(context.Context) error)
}

// Run runs a workload on a number of machines through the faults, and logs the time of each recovery.
// All machines have stopped when it returns.
func Run(t *testing.T, machines int, w Workload, faults ...Fault) error {
	c := &cluster{workload: w, network: udptest.New(latency), boots: make([]*Boot, machines)}
	dir := t.TempDir()
	finished := false
	ctx, stop := env.WithCancel(t.Context())
	defer stop()
	err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		c.scope = s
		if err := c.start(ctx, dir); err != nil {
			return err
		}
		for _, f := range append([]Fault{{Name: "start"}}, faults...) {
			took, err := c.survive(ctx, f)
			if err != nil {
				return fmt.Errorf("%s: %w", f.Name, err)
			}
			t.Logf("%s: progress after %v", f.Name, took)
		}
		finished = true
		stop()
		return nil
	})
	c.network.Close()
	if finished && errors.Is(err, context.Canceled) {
		err = nil
	}
	return errors.Join(err, env.Sleep(t.Context(), lingerMax))
}

// cluster belongs to the task that injects the faults.
type cluster struct {
	workload Workload
	network  *udptest.Network
	scope    *registry.Scope
	boots    []*Boot // the latest of each machine
}

// start boots all machines with empty disks, and starts the client and the checks.
func (c *cluster) start(ctx context.Context, dir string) error {
	for machine := range c.boots {
		own, err := os.MkdirTemp(dir, "boot")
		if err != nil {
			return err
		}
		c.powerOn(ctx, machine, storage{disk: vfs.NewCrashableMem(), dir: own})
	}
	machines := len(c.boots)
	requests := 0
	c.every("client", requestInterval, func(ctx context.Context) error {
		ctx, cancel := env.WithTimeout(ctx, requestTimeout)
		defer cancel()
		requests++
		return c.workload.Request(ctx, requests%machines)
	})
	c.every("checks", checkInterval, c.workload.Check)
	return nil
}

func (c *cluster) every(name string, interval time.Duration, f func(context.Context) error) {
	c.scope.Go(name, func(ctx context.Context) error {
		for env.Sleep(ctx, interval) == nil {
			if err := f(ctx); err != nil {
				return err
			}
		}
		return nil
	})
}

func (c *cluster) powerOn(ctx context.Context, machine int, from storage) {
	ctx, stop := env.WithCancel(ctx)
	b := &Boot{
		Machine: machine, Dir: from.dir, network: c.network, disk: from.disk,
		seed: env.Rand(ctx).Uint64(), stop: stop, ended: make(chan struct{}),
	}
	c.boots[machine] = b
	c.scope.Go(fmt.Sprint("machine ", machine), func(context.Context) error {
		defer close(b.ended)
		err := b.run(ctx, c.workload)
		if ctx.Err() != nil && errors.Is(err, context.Canceled) {
			return nil
		}
		return err
	})
}

// survive injects a fault, and returns the time from its end to the workload's goal.
func (c *cluster) survive(ctx context.Context, f Fault) (time.Duration, error) {
	if f.inject != nil {
		if err := f.inject(ctx, c); err != nil {
			return 0, err
		}
	}
	began := env.Now(ctx)
	missing := c.workload.Goal()
	for {
		if err := env.Sleep(ctx, checkInterval); err != nil {
			return 0, err
		}
		took := env.Since(ctx, began)
		err := missing(ctx)
		if err == nil {
			return took, c.workload.Check(ctx)
		}
		if took >= recoveryMax {
			return 0, fmt.Errorf("%w after %v: %w", ErrNoProgress, took, err)
		}
	}
}
