// The race detector changes the counts of allocations, and would report the counters that tasks share.
//go:build !race

package service

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// The load of TestCostsOfAWrite. Each client has a connection of its own, so each write is an entry.
const (
	costClients = 128
	costRounds  = 3
)

const modulePath = "github.com/synodkit/synod/"

// Times vary too much to show a small loss, so this test pins counts. They leave out the simulator's own
// work, which includes contexts, the network and the disks. They include the machine's Apply, which has
// one transaction.
func TestCostsOfAWrite(t *testing.T) {
	if testing.CoverMode() != "" {
		t.Skip("coverage changes the counts of allocations")
	}
	limits := map[string]float64{
		"transactions at a follower": 2.5,
		"transactions at the leader": 13.3,
		"transactions at the client": 7.5,

		"allocations to send, at the client":     21.5,
		"allocations to admit, at the leader":    20.5,
		"allocations to apply, at all members":   54,
		"allocations to replicate, in all tasks": 8.5,
	}
	costs := map[string]int64{}
	simulate(t, 1, raft.Protocol(), func(w *world) {
		counters := map[ID]*transactionCounter{}
		members := w.founders()
		for _, m := range members {
			m.config.Tune = nil // it takes a snapshot every few entries
			m.world, counters[m.id] = w.counted()
			w.NoError(m.start())
		}
		w.awaitFounding(members...)
		outside, atClients := w.counted()
		w.NoError(members[0].Barrier(w.ctx))
		leader := members[0].status().Leader
		follower := members[slices.IndexFunc(members, func(m *testMember) bool { return m.id != leader })].id
		var clients []*Client[increment, counted]
		for range costClients {
			client, _ := outside.client(WriteAccess, ClientConfig{Peers: []string{string(leader)}})
			clients = append(clients, client)
		}
		outside.writeAtOnce(clients, 1) // the clients open their streams and sessions

		defer func(rate int) { runtime.MemProfileRate = rate }(runtime.MemProfileRate)
		add := func(sign int64) {
			runtime.MemProfileRate = 0
			costs["transactions at a follower"] += sign * counters[follower].transactions
			costs["transactions at the leader"] += sign * counters[leader].transactions
			costs["transactions at the client"] += sign * atClients.transactions
			for step, count := range allocationsByStep() {
				costs[step] += sign * count
			}
		}
		add(-1)
		runtime.MemProfileRate = 1
		outside.writeAtOnce(clients, costRounds)
		add(1)
	})
	for name, limit := range limits {
		perWrite := float64(costs[name]) / (costClients * costRounds)
		t.Logf("%s: %.2f", name, perWrite)
		require.Positive(t, perWrite, name)
		if perWrite > limit {
			t.Errorf("%s: %.2f per write, limit is %v", name, perWrite, limit)
		}
	}
}

// writeAtOnce has all clients write concurrently, each to a counter of its own.
func (w *world) writeAtOnce(clients []*Client[increment, counted], rounds int) {
	w.NoError(registry.Run(w.ctx, func(_ context.Context, s *registry.Scope) error {
		for i, client := range clients {
			s.Go("writer", func(ctx context.Context) error {
				command := increment{Name: fmt.Sprint("counter ", i)}
				for range rounds {
					if _, err := client.Propose(ctx, command); err != nil {
						return err
					}
				}
				return nil
			})
		}
		return nil
	}))
}

// counted returns a copy of the world whose tasks count their transactions.
func (w *world) counted() (*world, *transactionCounter) {
	counter := &transactionCounter{World: seam.From(w.ctx), counts: map[callers]bool{}}
	inner, ready := *w, stm.NewVar(false)
	w.scope.Go("counted", func(ctx context.Context) error {
		return registry.Run(countingContext{ctx, counter}, func(ctx context.Context, s *registry.Scope) error {
			inner.ctx, inner.scope = ctx, s
			ready.Store(ctx, true)
			return stm.Await(ctx, func(*stm.Tx) bool { return false })
		})
	})
	w.NoError(stm.Await(w.ctx, ready.Get))
	return &inner, counter
}

// countingContext puts a transactionCounter in the place of the simulator.
type countingContext struct {
	context.Context
	counter *transactionCounter
}

func (c countingContext) Value(key any) any {
	value := c.Context.Value(key)
	if _, isSimulator := value.(seam.World); isSimulator {
		return c.counter
	}
	return value
}

type callers [12]uintptr

// transactionCounter counts each transaction once, however often it waits. A Store counts, and a Load does not.
type transactionCounter struct {
	seam.World
	transactions int64
	running      bool             // a body that counts has begun, and has not reported its effect yet
	counts       map[callers]bool // whether a transaction from there counts; it is slow to find out
}

func (c *transactionCounter) InTx(on bool) {
	if on {
		var stack callers
		depth := runtime.Callers(2, stack[:])
		if _, known := c.counts[stack]; !known {
			c.counts[stack] = !isSimulators(functionsOf(stack[:depth]))
		}
		c.running = c.counts[stack]
	}
	c.World.InTx(on)
}

func (c *transactionCounter) Effect(e *seam.Effect) {
	if c.running && !e.Blocked {
		c.transactions++
	}
	c.running = false
	c.World.Effect(e)
}

// functionsOf returns the functions of this module in a stack, innermost first.
func functionsOf(stack []uintptr) (functions []string) {
	frames := runtime.CallersFrames(slices.Clone(stack))
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		if name, ours := strings.CutPrefix(frame.Function, modulePath); ours {
			functions = append(functions, name)
		}
	}
	return functions
}

func hasAnyPrefix(name string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// isSimulators reports whether the innermost caller of the primitives is the simulator or this test.
func isSimulators(functions []string) bool {
	for _, name := range functions {
		if hasAnyPrefix(name, "sim", "internal/seam.", "stm.(*core).reportLoad", "stm.(*Tx).blockIn", "stm.(*Tx).report",
			"service.functionsOf", "service.allocationsByStep", "service.(*transactionCounter).InTx") {
			return true
		}
		if !hasAnyPrefix(name, "stm", "sync/", "env.") {
			return false
		}
	}
	return true
}

// allocationsByStep returns the profiled allocations since the start of the process. A profile has stacks
// and no tasks, so it can tell the steps of a write apart, but not the members.
func allocationsByStep() map[string]int64 {
	runtime.GC() // it publishes the profile
	var records []runtime.MemProfileRecord
	n, complete := runtime.MemProfile(nil, true)
	for !complete {
		records = make([]runtime.MemProfileRecord, 2*n)
		n, complete = runtime.MemProfile(records, true)
	}
	counts := map[string]int64{}
	for _, record := range records[:n] {
		if functions := functionsOf(record.Stack()); !isSimulators(functions) {
			counts[stepOf(functions)] += record.AllocObjects
		}
	}
	return counts
}

func stepOf(functions []string) string {
	for _, name := range functions {
		switch {
		case hasAnyPrefix(name, "service.(*Client[", "service.(*sender)."):
			return "allocations to send, at the client"
		case hasAnyPrefix(name, "service.(*server).", "service.(*logOrderer).", "service/internal/wire.(*inbound)."):
			return "allocations to admit, at the leader"
		case hasAnyPrefix(name, "service.(*applier).", "consensus/internal/logcore.(*applier).apply"):
			return "allocations to apply, at all members"
		}
	}
	return "allocations to replicate, in all tasks"
}
