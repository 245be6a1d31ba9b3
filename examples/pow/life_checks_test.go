//go:build wide

package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/stm"
)

const (
	recovery   = time.Hour // K blocks by one miner take 27 minutes
	trafficMax = 100 << 20 // for each node and check; a flood has 35 MiB
)

// judge sees each penalty. A correct peer may be late in some episodes, and is never wrong.
type judge struct {
	*peers.Ledger
	w  *world
	by *machine
}

func (j judge) Report(ctx context.Context, v *p2p.Violation) {
	switch {
	case strings.HasPrefix(string(v.Peer), "guest"):
	case j.w.late && peers.PenaltyOf(v.Kind) == peers.Slowness:
		j.w.note("  %s says: %v", j.by.Name(), v)
	default:
		j.w.fail(fmt.Errorf("%s blames a correct node: %w", j.by.Name(), v))
	}
	j.Ledger.Report(ctx, v)
}

// settle runs the checks. The guests stay for all but the last.
func (w *world) settle(ctx context.Context, guests []*machine) {
	agreed := func() error { return stm.Do(ctx, w.agreed) }
	w.await(ctx, "all nodes agree and lose nothing", recovery, agreed)
	for _, m := range w.machines[:min(len(w.machines), 5)] {
		w.await(ctx, "a node takes words again", recovery, func() error { return w.submitLasting(ctx, m, largeWord) })
	}
	w.await(ctx, "a new word reaches all", 2*time.Minute, agreed)
	for _, guest := range guests {
		w.takeDown(ctx, guest, "is killed")
	}
	w.await(ctx, "the network comes to rest", recovery, func() error { return w.rests(ctx) })
	w.late = false
}

// await repeats a check until it passes, and fails the run if that takes too much time or traffic.
func (w *world) await(ctx context.Context, what string, bound time.Duration, check func() error) {
	before, end := w.net.TotalBytesSent(), env.Now(ctx).Add(bound)
	for w.failure == nil {
		err := check()
		if err == nil {
			return
		}
		if env.Now(ctx).After(end) {
			w.fail(fmt.Errorf("want that %s, but after %v: %w", what, bound, err))
		}
		if sent := w.net.TotalBytesSent() - before; sent > trafficMax*int64(len(w.machines)) {
			w.fail(fmt.Errorf("want that %s, but after %d MiB of traffic: %w", what, sent>>20, err))
		}
		_ = env.Sleep(ctx, 10*time.Second)
	}
}

// agreed demands one tip, and that each node keeps its promises there.
func (w *world) agreed(tx *stm.Tx) error {
	first := w.machines[0]
	for _, m := range w.machines {
		if m.node == nil {
			return fmt.Errorf("%s has not started", m.Name())
		}
		if ours, theirs := first.node.chain.Tip(tx), m.node.chain.Tip(tx); ours != theirs {
			return fmt.Errorf("%s is at %v and %s at %v; they last said: %.200v; %.200v", first.Name(), ours, m.Name(), theirs, first.said, m.said)
		}
	}
	included := map[string]bool{}
	for _, word := range first.node.chain.Selection(tx).State {
		included[nameOf(word)] = true
	}
	for _, m := range w.machines {
		if err := m.keepsPromises(tx, included); err != nil {
			return err
		}
	}
	return nil
}

// keepsPromises demands that a node's words are included and not called refused, and that it bans no correct node.
func (m *machine) keepsPromises(tx *stm.Tx, included map[string]bool) error {
	for _, word := range m.accepted {
		if !included[word.name] {
			return fmt.Errorf("the chain lacks %s, which %s has accepted", word.name, m.Name())
		}
		if m.node.pool.Status(tx, word.id).Stage == mempool.Refused {
			return fmt.Errorf("%s calls %s refused, which is on the chain", m.Name(), word.name)
		}
	}
	if bans := m.bans.Get(tx); len(bans) > 0 {
		return fmt.Errorf("%s bans %s", m.Name(), bans)
	}
	return nil
}

// rests demands a minute with hardly any traffic, and then empty pools.
func (w *world) rests(ctx context.Context) error {
	before := w.net.TotalBytesSent()
	_ = env.Sleep(ctx, time.Minute)
	if sent := w.net.TotalBytesSent() - before; sent > int64(len(w.machines))<<10 {
		return fmt.Errorf("%d bytes in a minute", sent)
	}
	for _, m := range w.machines {
		pending := stm.Peek(ctx, m.node.pool.Snapshot)
		if pending.Len > 0 {
			return fmt.Errorf("%s has %d pending words", m.Name(), pending.Len)
		}
	}
	return nil
}
