package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// writeBFTChain makes blocks, and then leaves the leader with one peer and a pending word. Both vote, but
// cannot decide.
func writeBFTChain(ctx context.Context, s *registry.Scope, start time.Time) []store.Store {
	w := newNetwork(ctx, s, start)
	var stores []store.Store
	for i := range validators {
		stores = append(stores, store.NewMemory())
		w.open(stores[i])
	}
	var backlog []string
	if *full {
		backlog = w.submitBacklog()
	}
	var disconnect []func()
	for i := range w.nodes {
		disconnect = append(disconnect, w.connect(i))
	}
	for _, word := range backlog {
		w.awaitFinal(word)
	}
	unpruned := func(n *bftNode) bool { return !*full && stm.Peek(ctx, n.Chain.Base).BlockNo == 0 }
	for i := 0; i < 2 || slices.ContainsFunc(w.nodes, unpruned); i++ {
		word := fmt.Sprint("word", i)
		w.submit(i%validators, word, 0)
		w.awaitFinal(word)
	}
	w.pass(time.Second)

	leader := w.leader()
	disconnect[(leader+2)%validators]()
	disconnect[(leader+3)%validators]()
	w.pass(100 * time.Millisecond)
	w.submit(leader, "pending", 0)
	w.pass(w.config.Genesis.SlotLength + 300*time.Millisecond)

	return stores
}

// leader returns the node that leads, or the first if the protocol has no leader.
func (w *network) leader() int {
	status := stm.Peek(w.ctx, w.nodes[0].Replica.Status)
	for i := range validators {
		if public := keyOf(i).Public(); status.Leader >= 0 && string(status.Members[status.Leader].ID) == string(public[:]) {
			return i
		}
	}
	return 0
}

// submitBacklog gives each validator words of its own. They have two sizes, so that a small one still fits
// into a block after a large one has not.
func (w *network) submitBacklog() (all []string) {
	for i := range validators {
		for k := range 16 {
			word := fmt.Sprintf("backlog%d-%d", i, k)
			w.submit(i, word, []int{45_000, 5_000}[k%2])
			all = append(all, word)
		}
	}
	return all
}
