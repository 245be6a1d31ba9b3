//go:build wide

package growth

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

const (
	loadHeap    = "KiB of heap under load"
	restartHeap = "KiB of heap in a restart"
	catchUpHeap = "KiB of heap in a catch-up"
)

type padded struct{ Padding []byte }

// chainMemory measures a chain with so many MiB of transactions, all of which a restart replays.
func chainMemory(protocol string) func(*testing.T, int) costs {
	return func(t *testing.T, mib int) costs {
		found, meter := costs{}, newHeapMeter(t)
		app := kvledger.App[padded]{
			Name:    "growth",
			Charge:  func(*kvledger.Context) error { return nil },
			Execute: func(*kvledger.Context, padded) error { return nil },
		}
		simulate(t, protocol, 1, application{}, func(c *cluster) {
			c.Open = func(ctx context.Context, g chain.Genesis, st store.Store) (config, error) {
				return openApp(ctx, app, g, meteredStore{st, meter})
			}
			c.Tune = func(_ int, cfg *config, engine *catalog.EngineConfig) {
				cfg.Store = meteredStore{cfg.Store, meter}
				engine.Store = cfg.Store
				cfg.SnapshotEvery = 1 << 20
			}
			found[loadHeap] = meter.during(func() {
				c.Start(0)
				c.Reach(1, 0)
				for n := range 20 * mib {
					envelope := kvledger.Envelope{Genesis: c.Genesis.Hash(), Key: nodetest.Key(100), Nonce: uint64(n)}
					raw, err := app.Sign(envelope, padded{make([]byte, 50<<10)})
					c.Must(err)
					if n%5 < 4 {
						c.Submit(0, raw)
					} else {
						c.Include(0, raw)
					}
				}
			})
			c.Reach(c.Height(0)+2, 0)
			height := c.Height(0)
			c.Crash(0)
			found[restartHeap] = meter.during(func() {
				c.Start(0)
				c.Reach(height+1, 0)
			})
			found[catchUpHeap] = meter.during(func() {
				c.Start(1)
				c.Reach(height, 1)
			})
		})
		return found
	}
}

// files is a machine that keeps every command.
type files struct{ *service.DiskMap }

func (f files) Apply(ctx context.Context, index uint64, c padded) (bool, error) {
	return true, stm.Do(ctx, func(tx *stm.Tx) error { return f.Set(tx, fmt.Sprint(index), c.Padding) })
}

// serviceMember is what outlasts a replica's restart.
type serviceMember struct {
	*service.Replica[padded, bool]
	config service.Config
}

func (m *serviceMember) open(ctx context.Context, s *registry.Scope) {
	data := must(service.OpenDiskMap(ctx, m.config.Node.Store(), "files"))
	m.Replica = must(service.Open(ctx, s, m.config, files{data}))
	must(0, m.Barrier(ctx))
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// serviceMemory measures a service whose state on disk grows to so many MiB. A new member gets a snapshot.
func serviceMemory(protocol string) func(*testing.T, int) costs {
	return func(t *testing.T, mib int) costs {
		found, meter := costs{}, newHeapMeter(t)
		over := errors.New("the script is over")
		script := func(ctx context.Context, s *registry.Scope) error {
			net := simnet.New(simnet.Config{Latency: 5 * time.Millisecond, WindowBytes: 1 << 20})
			var ids []string
			var members [2]serviceMember
			for i := range members {
				id := service.IDOf(nodetest.Key(i).Public())
				ids = append(ids, string(id))
				node := must(service.NewNode(ctx, s, service.NodeConfig{
					Network: must(net.Join(ctx, id, simnet.NodeConfig{})), Store: meteredStore{store.NewMemory(), meter}, Key: nodetest.Key(i),
				}))
				members[i].config = service.Config{
					Node: node, Protocol: must(builtin.Catalog().Lookup(protocol)).Protocol, Peers: ids[:1], Join: i > 0, Tune: compactOften,
				}
			}
			founder, joiner := &members[0], &members[1]
			found[loadHeap] = meter.during(func() {
				founder.open(ctx, s)
				for range 4 * mib {
					must(founder.Propose(ctx, padded{make([]byte, 256<<10)}))
				}
			})
			must(0, founder.Close(ctx))
			founder.Replica = nil
			found[restartHeap] = meter.during(func() { founder.open(ctx, s) })
			found[catchUpHeap] = meter.during(func() {
				add := registry.Fork(s, "add", func(ctx context.Context) (int, error) {
					return 0, founder.ChangeMembers(ctx, service.MemberChange{AddLearners: ids[1:]})
				})
				joiner.open(ctx, s)
				must(add.Wait(ctx))
			})
			return over
		}
		report := sim.Run(1, func(ctx context.Context) error { return registry.Run(ctx, script) }, sim.StepsMax(100_000_000))
		require.ErrorIs(t, report.Err, over)
		return found
	}
}

// compactOften lets the log reach its limit at the small size too.
func compactOften(c *host.Config) {
	c.SnapshotEvery, c.Keep = 8, 8
	c.Log.SnapshotEvery, c.Log.Trailing = 8, 8
}
