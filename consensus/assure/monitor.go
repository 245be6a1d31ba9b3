package assure

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/registry"
)

const progressInterval = 5 * time.Second

// monitor ties the simulations of one check to the real world. It ends a run when the check is
// cancelled, and reports on slow seeds. Until then it changes no step of a run, and so no hash.
//
// Runs outside a check have a nil monitor, on which attach and sent do nothing.
type monitor struct {
	campaign.Unmeasured

	interval time.Duration // between progress lines
	cancel   func(world)   // makes a run end with the check's context
	current  atomic.Pointer[seedState]
}

// seedState is what is known of the seed in progress, which may take several runs.
type seedState struct {
	seed     uint64
	attached bool                             // its runs end with the check
	bytes    [nodesMax][nodesMax]atomic.Int64 // by sender and receiver
}

// world is the part of the simulator that a monitor needs.
type world interface {
	seam.World
	Beside(name string, f func())
	Fail(err error)
}

func newMonitor(check context.Context) *monitor {
	m := &monitor{interval: progressInterval}
	m.cancel = func(w world) { w.Watch(check, func() { w.Fail(check.Err()) }) }
	m.begin(0)
	return m
}

// begin forgets the previous seed.
func (m *monitor) begin(seed uint64) { m.current.Store(&seedState{seed: seed}) }

// attach makes the simulation of ctx end within a few steps once the check is cancelled.
func (m *monitor) attach(ctx context.Context) {
	if m == nil {
		return
	}
	m.current.Load().attached = true
	// A watch reserves a child of the calling task. Only an observer's children stay out of the hash.
	w := seam.From(ctx).(world)
	w.Beside("monitor", func() { m.cancel(w) })
}

// interrupted reports whether the cancellation of the check may have spoiled the seed's result.
func (m *monitor) interrupted(check context.Context) bool {
	return m.current.Load().attached && check.Err() != nil
}

// sent counts bytes on the link between two nodes.
func (m *monitor) sent(from, to, bytes int) {
	if m != nil {
		m.current.Load().bytes[from][to].Add(int64(bytes))
	}
}

// during calls run, and meanwhile prints progress lines. Another task prints them, since the
// simulator would take a task that waits for a slow writer to be stuck.
func (m *monitor) during(ctx context.Context, w io.Writer, name string, seeds int, run func()) error {
	err := registry.Run(ctx, func(_ context.Context, scope *registry.Scope) error {
		scope.Go("progress", func(ctx context.Context) error {
			for env.Sleep(ctx, m.interval) == nil {
				s := m.current.Load()
				fmt.Fprintf(w, "... at seed %d of %d: %s%s\n", s.seed, seeds, name, s.busiestLink())
			}
			return nil
		})
		run()
		return errFinished
	})
	if errors.Is(err, errFinished) {
		return nil
	}
	return err
}

// busiestLink returns the end of a progress line, or "" if no traffic has been counted.
func (s *seedState) busiestLink() string {
	var most, total int64
	var sender, receiver int
	for from := range nodesMax {
		for to := range nodesMax {
			n := s.bytes[from][to].Load()
			total += n
			if n > most {
				most, sender, receiver = n, from, to
			}
		}
	}
	if total == 0 {
		return ""
	}
	return fmt.Sprintf("; the busiest link, from node %d to node %d, has carried %d of %d bytes", sender, receiver, most, total)
}
