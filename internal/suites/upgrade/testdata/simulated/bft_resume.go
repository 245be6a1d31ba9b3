package main

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

type bftReport struct {
	Opened  []nodeReport // the validators, before they have peers
	Resumed []nodeReport // those and the follower, after the pending word and a new one
}

type nodeReport struct {
	Words   []string
	Pending []string
	Missing []int         // the members whose votes it waits for, which shows the undecided votes that it has
	Blocks  []blockReport // all that the node has
}

type blockReport struct {
	Height chain.BlockNo
	Hash   string
	Bytes  int
}

// resumeBFTChain lets the validators go on, with a new follower that needs their snapshot or replays their decisions.
func resumeBFTChain(ctx context.Context, s *registry.Scope, start time.Time, stores []store.Store) any {
	w := newNetwork(ctx, s, start)
	w.config.RequireState = true
	for _, st := range stores {
		w.open(st)
	}
	w.pass(50 * time.Millisecond)
	r := bftReport{Opened: w.describe()}

	w.config.RequireState = false
	w.open(store.NewMemory())
	for i := range w.nodes {
		w.connect(i)
	}
	w.awaitFinal("pending")
	w.submit(0, "new", 0)
	w.awaitFinal("new")
	r.Resumed = w.describe()
	return r
}

func (w *network) describe() (all []nodeReport) {
	for _, n := range w.nodes {
		at := stm.Peek(w.ctx, n.Chain.Selection)
		r := nodeReport{Words: at.State, Missing: stm.Peek(w.ctx, n.Replica.Status).Missing}
		for entry := range must(stm.Query(w.ctx, n.Pool.Snapshot)).All() {
			r.Pending = append(r.Pending, entry.X)
		}
		for height := stm.Peek(w.ctx, n.Chain.Base).BlockNo + 1; height <= at.Tip().BlockNo; height++ {
			b := must(n.Chain.BlockAt(w.ctx, height))
			hash := b.Header.Hash()
			r.Blocks = append(r.Blocks, blockReport{height, fmt.Sprintf("%x", hash[:]), len(b.Body)})
		}
		all = append(all, r)
	}
	return all
}
