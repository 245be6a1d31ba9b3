package hosted

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/grandpa"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/node"
)

// described is a protocol that has only a description, and so cannot prove a decision.
type described struct {
	host.Protocol
	name   string
	traits host.Traits
}

func (d described) Describe() (string, host.Traits) { return d.name, d.traits }

func TestNewNamesWhatIsInvalid(t *testing.T) {
	runRig(t, func(r *rig) {
		valid := tendermint.Protocol()
		ticks, keyed, merges := described{}, described{}, described{}
		ticks.traits.Ticks = true
		keyed.traits.Keyed = true
		merges.traits.Merges = true
		unchanged := func(*Config) {}
		for _, c := range []struct {
			want   string
			p      host.Protocol
			change func(*Config)
		}{
			{"the protocol is missing", nil, unchanged},
			{"use NewGadget", grandpa.Protocol(), unchanged},
			{"the protocol's name has", described{name: strings.Repeat("n", sign.KindBytesMax+1)}, unchanged},
			{host.ErrUnprovable.Error(), described{}, unchanged},
			{host.ErrUnprovable.Error(), merges, unchanged},
			{"needs the secret", keyed, func(c *Config) { c.Key = sign.ExternalKey(c.Key.Public(), struct{ sign.Signer }{}) }},
			{"Config.Timeout is -1ns", valid, func(c *Config) { c.Timeout = -1 }},
			{"TimeoutMax is -1ns", valid, func(c *Config) { c.TimeoutMax = -1 }},
			{"TimeoutMax is 1s, want 0 or at least the 2s of Timeout", valid, func(c *Config) { c.TimeoutMax = time.Second }},
			{"Interval is -1ns", valid, func(c *Config) { c.Interval = -1 }},
			{"a block in each slot", ticks, func(c *Config) { c.Interval = 2 * time.Second }},
			{"set Config.Standby", valid, func(c *Config) { c.Key = rigKey(4) }},
			{"Config.Store is missing", raft.FixedProtocol(), func(c *Config) { c.Key, c.Store = sign.PrivateKey{}, nil }},
		} {
			cfg := r.cfg
			c.change(&cfg)
			_, err := New(c.p, cfg)
			r.ErrorContains(err, c.want)
		}
		r.cfg.Key = rigKey(4)
		r.cfg.Standby = true
		_, err := New(valid, r.cfg)
		r.NoError(err)
	})
}

func TestTimeoutMaxReachesTheReplica(t *testing.T) {
	runRig(t, func(r *rig) {
		r.cfg.TimeoutMax = time.Minute
		_, err := New(spyOn(r, tendermint.Protocol()), r.cfg)
		r.NoError(err)
		r.Equal(time.Minute, r.given.Pace.Timeout(1000))
	})
}

func TestNewGadgetRefusesAnUnfitProducer(t *testing.T) {
	runRig(t, func(r *rig) {
		run := func(context.Context, *node.Tree) error { return nil }
		forks := new(node.Forks)
		for _, producer := range []*node.Engine{nil, {Run: run}, {Forks: forks}, {Run: run, Forks: forks, ExternalFinality: true}} {
			_, err := NewGadget(grandpa.Protocol(), producer, r.cfg)
			r.ErrorContains(err, "a gadget's producer must be")
		}
		_, err := NewGadget(grandpa.Protocol(), &node.Engine{Run: run, Forks: forks}, r.cfg)
		r.NoError(err)
	})
}
