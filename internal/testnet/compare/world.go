package compare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/simcluster"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/stm"
)

const (
	diskWrite = 100 * time.Microsecond
	diskSync  = 2 * time.Millisecond

	meshMax     = 16 // nodes that are all connected to each other
	sparseDials = 4  // per node in a larger network

	// These are in timeouts of the profile.
	connectTimeouts = 2  // before the genesis time
	idleTimeouts    = 20 // before an empty block
)

var errStopped = errors.New("stopped from outside")

// world is one simulation. Its tasks take turns, so they share plain fields.
type world struct {
	options Options
	app     *app.App
	entry   catalog.Entry
	profile profile
	result  *Result
	printer *printer
	stopped atomic.Bool // set from outside the simulation
	phase   string

	home     home.Home
	net      *simnet.Net
	machines []*machine     // those that have not been crashed
	txs      [][]byte       // not yet submitted
	txBytes  int            // of the largest
	mempool  mempool.Limits // zero for the ledger's own
	counts   counts

	includedUpTo uint64 // the height of the last transaction that was awaited
}

type machine struct {
	*simcluster.Machine
	number int
	node   *app.Node
	engine *node.Engine

	cpu          processor
	headerChecks int64
	blocks       []adoption          // by height, from 1
	followed     *stm.Var[chain.Tip] // the last of them
}

func (w *world) run(ctx context.Context) (err error) {
	p, slot := w.profile, time.Millisecond // blocks follow as fast as consensus allows
	if w.entry.Traits.Forks || w.entry.Traits.Ticks {
		slot = p.slot
	}
	params := home.Params{Nodes: w.result.Nodes, Slot: slot, Start: env.Now(ctx).Add(connectTimeouts * p.timeout), Seed: &w.options.Seed}
	params.Weights = p.weights(params.Nodes)
	if w.home, err = home.New(w.app.Params(params, w.options.Ledger)); err != nil {
		return err
	}
	if err := w.signTransactions(); err != nil {
		return err
	}
	w.net = simnet.New(p.links(params.Nodes))
	defer func() {
		for _, m := range w.machines {
			err = cmp.Or(err, m.Crash(ctx))
		}
	}()
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		err := s.Daemon(ctx, "watch", w.watch)
		for i := 0; i < w.result.Nodes && err == nil; i++ {
			err = w.start(ctx, i)
		}
		if err != nil {
			return err
		}
		return w.measure(ctx)
	})
}

// watch ends the run when it is stopped or a node fails.
func (w *world) watch(ctx context.Context, ready func()) error {
	for ready(); !w.stopped.Load(); {
		next, machines := env.Now(ctx).Add(w.profile.delayP99), w.machines
		err := stm.Do(ctx, func(tx *stm.Tx) error {
			if !env.Reached(tx, next) {
				return stm.ErrRetry
			}
			for _, m := range machines {
				if err := m.Err(tx); err != nil && !errors.Is(err, simnode.ErrCrashed) {
					return fmt.Errorf("%s: %w", m.Address(), err)
				}
			}
			return nil
		})
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
	}
	return errStopped
}

func (w *world) start(ctx context.Context, number int) error {
	name, up := home.NodeName(number), stm.NewVar(false)
	disk := simdisk.Config{WriteTime: diskWrite, SyncTime: diskSync}
	m := &machine{number: number, Machine: simcluster.NewMachine(ctx, simcluster.Config{Name: name, Net: w.net, Disk: disk})}
	m.cpu.costs, m.followed = w.options.Costs, stm.NewVar(w.home.Genesis.Tip())
	w.machines = append(w.machines, m)
	err := m.Start(env.WithoutCancel(ctx), func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			if err := w.boot(ctx, s, m); err != nil {
				return err
			}
			s.Go("blocks", m.followBlocks)
			return stm.Do(ctx, func(tx *stm.Tx) error { up.Set(tx, true); return nil })
		})
	})
	if err != nil {
		return err
	}
	return w.await(ctx, name+" to start", up.Get)
}

func (w *world) boot(ctx context.Context, s *registry.Scope, m *machine) error {
	disk, err := m.Disk().Open(w.countSyncs(ctx))
	if err != nil {
		return err
	}
	a, entry := *w.app, w.entry
	entry.Engine = func(c catalog.EngineConfig) (_ *node.Engine, err error) {
		c.Timeout, c.Idle = w.profile.timeout, idleTimeouts*w.profile.timeout
		if m.engine, err = w.entry.Engine(c); err == nil {
			m.countHeaderChecks(m.engine)
		}
		return m.engine, err
	}
	a.Protocols = catalog.Catalog{entry}
	cfg := app.Config{
		Name: m.Name(), Genesis: w.home.Genesis, Key: w.home.Nodes[m.number].Leader, Store: computingStore{disk, m},
		BodyBytes: w.proposalBytes(m), Mempool: w.mempool, GuardFile: home.GenerationFile,
		HostKey: w.home.Nodes[m.number].Host, Attachments: w.options.Attachments,
	}
	bind := func(t app.Transport) (node.Network, error) {
		network, err := w.net.Join(ctx, m.Address(), simnet.NodeConfig{Refuse: t.Refuse, BytesPerSecond: w.profile.megabits * 1e6 / 8, AcceptMax: 1024})
		return &countedNetwork{network, w.tapOf(ctx, m)}, err
	}
	var links app.Links
	for other := range m.number { // those are up already
		if linked(other, m.number, w.result.Nodes) {
			links.Dial = append(links.Dial, home.NodeName(other))
		}
	}
	m.node, err = a.Start(process.MemoryFiles{}.Mount(ctx), s, cfg, bind, links)
	return err
}

// proposalBytes returns how much a machine may propose for one block. The validators of
// a DAG share the room that a leader has alone.
func (w *world) proposalBytes(m *machine) int {
	if w.entry.Traits.Merges {
		const framing = 9 // a batch counts this for each transaction but the first
		share := (w.result.BlockTxs + m.number) / w.result.Nodes
		return min(share*(w.txBytes+framing)-framing, chain.BodyBytesMax)
	}
	return w.result.BlockTxs * w.txBytes
}

// linked reports whether nodes i < j of n are connected. A large network is a ring with chords whose
// lengths grow geometrically, which keeps paths short.
func linked(i, j, n int) bool {
	for k := range sparseDials {
		if min(j-i, n-(j-i)) == int(math.Pow(float64(n), float64(k)/sparseDials)+1e-9) {
			return true
		}
	}
	return n <= meshMax
}
