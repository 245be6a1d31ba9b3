package node_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/leaderschedule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/property"
	"github.com/synodkit/synod/sim/scenario"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/stm"
)

// stage is whole nodes as a scenario: each on a machine and a disk that fail.
type stage struct {
	world
	members []*member
	signed  *property.Events[signature]
}

// signature is a block that a leader has signed.
type signature struct {
	by *member
	at chain.Tip
}

// String is who and what.
func (s signature) String() string { return fmt.Sprintf("%v by %s", s.at, s.by.Address()) }

// twice reports whether two blocks are of one slot and one leader.
func (s signature) twice(o signature) bool {
	return s.by.i == o.by.i && s.at.Point.Slot == o.at.Point.Slot && s.at != o.at
}

// member is a node of a stage.
type member struct {
	*stage
	*nodetest.Machine
	number int                 // of the machine
	i      int                 // whose key and identity it has
	now    *stm.Var[*replica]  // of its present life, or the last
	shown  *stm.Var[chain.Tip] // the newest that anybody could see of it

	plant   plant // may be nil
	traitor bool  // it promises nothing
}

func newStage(ctx context.Context, n int) *stage {
	s := &stage{world: newWorld(ctx, n), signed: property.Record[signature](ctx)}
	for i := range n {
		s.add(i, name(i))
	}
	return s
}

func (s *stage) add(i int, address p2p.PeerID) *member {
	number := len(s.members)
	if number == len(s.At) {
		s.Add()
	}
	at := s.At[number]
	at.ID, at.Key, at.Link.Address = name(i), key(i), address
	at.Disk = simdisk.New(simdisk.Config{WriteTime: time.Millisecond, SyncTime: 5 * time.Millisecond})
	m := &member{
		stage: s, Machine: at, number: number, i: i,
		now: stm.NewVar[*replica](nil).Label(string(address)), shown: stm.NewVar(chain.Tip{}),
	}
	s.members = append(s.members, m)
	return m
}

// plant changes what a node is made of.
type plant = func(ctx context.Context, s *registry.Scope, cfg *config)

// others are the addresses that a node dials. Of twins, one half of the nodes dials the one, the other half the other.
func (m *member) others() (addresses []string) {
	for _, o := range m.members {
		twin := o.Address() != name(o.i)
		has := slices.ContainsFunc(m.members, func(t *member) bool { return t.i == o.i && t != o })
		if o.i != m.i && (!has || twin == (m.i%2 == 1)) {
			addresses = append(addresses, string(o.Address()))
		}
	}
	return addresses
}

// life is one life of the node.
func (m *member) life(ctx context.Context) error {
	cfg, err := m.Config(ctx, m.number)
	if err != nil {
		return err
	}
	cfg.Dial, cfg.Mempool = m.others(), tight // a node that starts often is to start fast
	cfg.K = 50                                // more blocks than are made during two partitions with little between them
	note := m.signed.Tracer()
	cfg.Trace.Forger = func(ctx context.Context, e leaderschedule.Event) {
		if e.Block != (chain.Tip{}) {
			note(ctx, signature{m, e.Block})
		}
	}
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		if m.plant != nil {
			m.plant(ctx, s, &cfg)
			if err := rebind(&cfg, cfg.Engine.Key); err != nil {
				return err
			}
		}
		n, err := m.Launch(ctx, s, m.number, cfg)
		if err != nil {
			return err
		}
		return m.watch(ctx, n)
	})
}

// watch notes the tips that the node shows, after a look at the first: what was shown in an earlier life was durable.
func (m *member) watch(ctx context.Context, n *replica) error {
	err := stm.Do(ctx, func(tx *stm.Tx) error {
		if now, was := n.Tip(tx), m.shown.Get(tx); now.BlockNo < was.BlockNo {
			return fmt.Errorf("%w: %s has shown %v and comes back with %v", errLost, m.Address(), was, now)
		}
		m.now.Set(tx, n)
		return nil
	})
	for err == nil {
		err = stm.Do(ctx, func(tx *stm.Tx) error {
			now := n.Tip(tx)
			tx.Check(now != m.shown.Get(tx))
			m.shown.Set(tx, now)
			return nil
		})
	}
	return err
}

// scenario lets the nodes run for a time, through the faults.
func (s *stage) scenario(length time.Duration, faults ...scenario.Fault) scenario.Scenario {
	x := scenario.Scenario{
		Faults:     faults,
		Clients:    []scenario.Client{{Name: "clock", Run: func(ctx context.Context) error { return env.Sleep(ctx, length) }}},
		Properties: []property.Property{s.oneBlockASlot(), s.agreement()},
	}
	for _, m := range s.members {
		x.Nodes = append(x.Nodes, scenario.Node{Name: string(m.Address()), Run: m.life, Crash: func(ctx context.Context) error {
			return errors.Join(m.PowerLoss(ctx), m.Net.Drop(ctx, m.Address()))
		}})
	}
	return x
}

// height is the number of the honest nodes' last block, if they agree on it, or else 0.
func (s *stage) height(tx *stm.Tx) int {
	var tips []chain.Tip
	for _, m := range s.members {
		if !m.traitor {
			tips = append(tips, m.shown.Get(tx))
		}
	}
	if len(slices.Compact(tips)) > 1 {
		return 0
	}
	return int(tips[0].BlockNo)
}

// oneBlockASlot is what a leader promises.
func (s *stage) oneBlockASlot() property.Property {
	return property.EachEvent("a leader signs one block a slot", s.signed, func(before []signature, e signature) error {
		for _, b := range before {
			if !e.by.traitor && e.twice(b) {
				return fmt.Errorf("there is %v", b)
			}
		}
		return nil
	})
}

// agreement is that no two chains part further back than a rollback reaches.
func (s *stage) agreement() property.Property {
	return property.Holds("nodes agree on what is old", func(tx *stm.Tx) error {
		var first *replica
		for _, m := range s.members {
			n := m.now.Get(tx)
			switch {
			case n == nil || m.traitor:
			case first == nil:
				first = n
			default:
				a, b := first.Selection(tx), n.Selection(tx)
				if _, ok := a.Fragment.Intersect(b.Fragment); !ok {
					return fmt.Errorf("%v and %v", a.Tip(), b.Tip())
				}
			}
		}
		return nil
	})
}
