package combinations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/keyclaim"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// patience bounds one use of a part, in simulated time.
const patience = 30 * time.Second

// sharing says what the parts of a trial have in common.
type sharing struct{ store, network bool }

func (s sharing) String() string {
	switch {
	case !s.network:
		return "one store"
	case !s.store:
		return "one network"
	}
	return "one store and one network"
}

// concerned returns the parts that use something that is shared.
func (s sharing) concerned() []part {
	return slices.DeleteFunc(allParts(), func(p part) bool {
		return !(s.store && len(p.keys) > 0 || s.network && len(p.protocols) > 0)
	})
}

// instance is a part in a trial. It outlasts restarts.
type instance struct {
	part
	name    string
	born    time.Time
	stores  [members]store.Store
	uses    int               // that have succeeded
	decided map[uint64]string // payloads by height, for a replica
}

// running is an instance in one life.
type running struct {
	*instance
	has      sharing // what it shares, after the remedies
	networks [members]*simnet.Node
	use      use
	failure  *stm.Var[error]
}

// simulate runs the parts for three lives on the same store.Memory values. The first life ends in a crash.
func simulate(seed uint64, shared sharing, parts []part) error {
	return sim.Run(seed, func(ctx context.Context) error {
		stores := newStores()
		var instances []*instance
		for i, p := range parts {
			if !shared.store {
				stores = newStores()
			}
			instances = append(instances, &instance{part: p, name: fmt.Sprint("part", i), born: env.Now(ctx), stores: stores, decided: map[uint64]string{}})
		}
		machine := simnode.New(ctx, "all members", simnode.Clock{})
		for life := range 3 {
			if err := live(ctx, machine, life == 0, shared, instances); err != nil {
				return fmt.Errorf("life %d: %w", life, err)
			}
		}
		return nil
	}).Err
}

func newStores() (stores [members]store.Store) {
	for i := range stores {
		stores[i] = store.NewMemory()
	}
	return stores
}

// live boots the machine, checks all instances on it, and ends it.
func live(ctx context.Context, machine *simnode.Node, crash bool, shared sharing, instances []*instance) error {
	checked := stm.NewVar(false)
	err := machine.Start(ctx, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			if err := checkAll(ctx, s, shared, instances); err != nil {
				return err
			}
			if crash {
				checked.Store(ctx, true)
				return env.Sleep(ctx, time.Hour)
			}
			s.Stop()
			return nil
		})
	})
	if err != nil {
		return err
	}
	if err := stm.Await(ctx, func(tx *stm.Tx) bool { return checked.Get(tx) || !machine.Up(tx) }); err != nil {
		return err
	}
	if checked.Load(ctx) {
		return machine.Crash(ctx)
	}
	return stm.Peek(ctx, machine.Err)
}

// checkAll starts the instances one after another, and then uses each again beside all others.
func checkAll(ctx context.Context, s *registry.Scope, shared sharing, instances []*instance) error {
	networks, err := newNetworks(ctx)
	if err != nil {
		return err
	}
	var all []*running
	for _, in := range instances {
		r := &running{instance: in, has: shared, networks: networks}
		if err := r.startBeside(ctx, s, all); err != nil {
			return fmt.Errorf("starting %s, a %v: %w", in.name, in.part, err)
		}
		all = append(all, r)
	}
	if err := env.Sleep(ctx, 3*time.Second); err != nil { // one part may need a while to drop another's connection
		return err
	}
	for _, r := range all {
		if err := r.useOnce(ctx); err != nil {
			return fmt.Errorf("using %s, a %v: %w", r.name, r.part, err)
		}
	}
	return nil
}

func newNetworks(ctx context.Context) (networks [members]*simnet.Node, err error) {
	net := simnet.New(simnet.Config{})
	for i := range networks {
		if networks[i], err = net.Join(ctx, peerID(i), simnet.NodeConfig{}); err != nil {
			break
		}
	}
	return networks, err
}

// startBeside starts r, and applies the remedy of each refusal. It accepts a refusal exactly if an earlier part
// has the same keys or protocols.
func (r *running) startBeside(ctx context.Context, s *registry.Scope, earlier []*running) error {
	for {
		var clash sharing
		for _, other := range earlier {
			clash.store = clash.store || r.has.store && other.has.store && overlap(r.keys, other.keys)
			clash.network = clash.network || r.has.network && other.has.network && overlap(r.protocols, other.protocols)
		}
		switch err := r.start(ctx, s); {
		case err == nil && (clash.store || clash.network):
			return errors.New("it was not refused, although it has the keys or the protocols of another part")
		case clash.store && errors.Is(err, keyclaim.ErrInUse) && strings.Contains(err.Error(), "store.Under"):
			r.has.store = false
		case r.has.store && len(earlier) > 0 && errors.As(err, new(*node.IdentityError)) && strings.Contains(err.Error(), "store.Under"):
			r.has.store = false // a node begins only on an empty store, so that it notices a wrong directory
		case clash.network && errors.Is(err, mesh.ErrTaken) && namesNetworkRemedy(err):
			r.has.network = false
		default:
			return err
		}
	}
}

func namesNetworkRemedy(err error) bool {
	_, remedy, _ := strings.Cut(err.Error(), "; ")
	return remedy != ""
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(name string) bool { return slices.Contains(b, name) })
}

// start runs r in a scope of its own, and uses it once. After an error that scope has ended.
func (r *running) start(ctx context.Context, s *registry.Scope) (err error) {
	at := site{instance: r.instance, stores: r.stores, networks: r.networks}
	if !r.has.store {
		for i, st := range r.stores {
			at.stores[i] = store.Under(st, r.name+"/")
		}
	}
	if !r.has.network {
		if at.networks, err = newNetworks(ctx); err != nil {
			return err
		}
	}
	started, failure := stm.NewVar(false), stm.NewVar[error](nil)
	r.failure = failure
	s.Go(r.name, func(ctx context.Context) error {
		err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) (err error) {
			if r.use, err = r.part.start(ctx, s, at); err != nil {
				return err
			}
			started.Store(ctx, true)
			return env.Sleep(ctx, time.Hour)
		})
		failure.Store(ctx, err)
		return nil
	})
	if err := stm.Await(ctx, func(tx *stm.Tx) bool { return started.Get(tx) || failure.Get(tx) != nil }); err != nil {
		return err
	}
	if err := env.Sleep(ctx, time.Second); err != nil { // some parts fail in Run, on a task
		return err
	}
	return r.useOnce(ctx)
}

func (r *running) useOnce(ctx context.Context) error {
	if err := r.failure.Load(ctx); err != nil {
		return err
	}
	limited, cancel := env.WithTimeout(ctx, patience)
	defer cancel()
	err := r.use(limited, r.uses+1)
	r.uses++
	return cmp.Or(r.failure.Load(ctx), err)
}
