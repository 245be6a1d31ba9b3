package bftchain

import (
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/blockapp"
	"github.com/synodkit/synod/internal/stale"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/trace"
)

// app is the chain and the pool as the application of the host.
type app struct {
	*blockapp.App
	*requests
	tree  *tree
	clock *blockapp.Clock
	stale *stale.Proposals
}

// The host finds these by type assertions, so a changed method would silently switch one off.
var (
	_ host.Snapshotter  = (*app)(nil)
	_ host.RequestPool  = (*app)(nil)
	_ host.AuthorMerger = (*batchApp)(nil)
)

// newReplica is not inlined, so that importers do not compile what it names.
//
//go:noinline
func newReplica(p host.Protocol, c host.Config, g chain.Genesis, m modules, warnings trace.Tracer[error]) (*host.Replica, error) {
	_, traits := p.Describe()
	timeout := c.Pace.First
	a := &app{
		tree:  &tree{modules: m, warnings: warnings, undecided: map[chain.Hash]position{}},
		clock: blockapp.NewClock(g, g.SlotLength, func(*stm.Tx) time.Duration { return 0 }, func(*stm.Tx) bool { return true }),
		stale: stale.New(timeout),
	}
	a.App = blockapp.New(a.tree, a.clock, a.stale, blockapp.Config{Timeout: timeout, Forks: traits.Forks, ErrNotNext: chain.ErrNotNext})
	c.Requests = blockapp.RequestTimeouts(g.SlotLength, timeout)
	a.requests = &requests{source: requestSource{a.tree, a.clock}, genesis: g.Start, unchecked: 2 * c.Requests.Forward}

	c.App, c.Work, c.Empty = a, a.work, -1
	c.Limits.BodyBytes = blockapp.BodyBytes
	c.Mempool = compactPool{m, traits.Merges}
	if traits.Merges {
		c.App = &batchApp{a, g}
	}
	replica, err := p.New(c)
	a.Replica = replica
	return replica, err
}

// work is host.Config.Work. It reports whether the next block is due.
func (a *app) work(tx *stm.Tx) bool {
	return a.wantsBlock(tx) && a.clock.Reached(tx, a.NextBlockAt(tx))
}

func (a *app) wantsBlock(tx *stm.Tx) bool { return a.tree.waiting(tx) || a.stale.WantsRival(tx) }
