package recovery

import (
	"context"
	"fmt"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/babe"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/leaderschedule"
	"github.com/synodkit/synod/consensus/praos"
	"github.com/synodkit/synod/internal/nodecore"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/store"
)

// engine is the parts of a node's engine that sign. Only one with a finality gadget has both.
type engine struct {
	producer    skipSlots
	protocol    host.Protocol
	genesisOnly bool // it takes no key outside the genesis
}

// skipSlots keeps a block producer from signing in any slot up to last.
type skipSlots func(ctx context.Context, st store.Store, key sign.PublicKey, last chain.Slot) error

// engineOf returns the engine that has written a store, given the name that it has recorded there.
// Config.Protocol takes precedence over a built-in engine of that name.
func (c Config) engineOf(stored string) (e engine, _ error) {
	e = c.builtIn(stored)
	if c.Protocol != nil {
		name, traits := c.Protocol.Describe()
		// A gadget's engine is stored as GADGET-PRODUCER.
		producerName, hasProducer := strings.CutPrefix(stored, name+"-")
		producer := c.builtIn(producerName).producer
		// Only its hook lets a DAG skip the rounds that may have been signed. Where blocks fork without
		// slots, a checkpoint's age proves nothing.
		dagWithoutHook := traits.Merges && !traits.Recovers
		forksWithoutSlots := traits.Forks && !traits.Gadget && !traits.Ticks
		switch {
		case dagWithoutHook || forksWithoutSlots:
			// Nothing bounds what such a protocol may have signed, so it is not used.
		case traits.Gadget && stored == name: // the gadget's name alone stands for BABE, as in the catalogue
			e = engine{producer: babe.SkipThrough, protocol: c.Protocol}
		case traits.Gadget && hasProducer && producer != nil:
			e = engine{producer: producer, protocol: c.Protocol}
		case stored == name || stored == name+nodecore.NameSuffix:
			e = engine{protocol: c.Protocol}
		case !traits.Log && !traits.Forks:
			return e, &node.IdentityError{Field: "consensus", Ours: name, Stored: stored}
		}
	}
	if e.producer == nil && e.protocol == nil {
		return e, errNoWay(stored)
	}
	return e, nil
}

func errNoWay(engine string) error {
	return fmt.Errorf("recovery: no safe way to rejoin is known for the consensus protocol %q", engine)
}

// builtIn returns an engine that needs no Config.Protocol, or the zero engine. Only its stored name
// identifies it. These are the block producers, which do not run on the host, and Tendermint and
// Raft, whose stores the host can recover without their rules.
func (c Config) builtIn(name string) engine {
	if praos.IsName(name) {
		return engine{producer: praos.SkipThrough}
	}
	if family, _, _ := strings.Cut(name, "-"); family == (babe.Params{}).Name() {
		return engine{producer: babe.SkipThrough}
	}
	return map[string]engine{
		"leaderschedule": {producer: c.skipTurns, genesisOnly: true},
		"tendermint":     {protocol: described{name: name, traits: host.Traits{StrictFrom: 2}}, genesisOnly: true},
		"raft":           {protocol: described{name: name, traits: host.Traits{Log: true, Recovers: true}}, genesisOnly: true},
	}[name]
}

// described is a protocol that cannot run, because only its description is known.
type described struct {
	host.Protocol
	name   string
	traits host.Traits
}

func (d described) Describe() (string, host.Traits) { return d.name, d.traits }

func (c Config) skipTurns(ctx context.Context, st store.Store, _ sign.PublicKey, last chain.Slot) error {
	schedule, err := leaderschedule.New(c.Genesis)
	if err != nil || !c.inGenesis() {
		return err
	}
	return leaderschedule.SkipThrough(ctx, schedule, c.Key, st, last)
}
