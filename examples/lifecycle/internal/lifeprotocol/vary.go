package lifeprotocol

import (
	"fmt"
	"math/rand/v2"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/consensus/algorand"
	"github.com/synodkit/synod/consensus/babe"
	"github.com/synodkit/synod/consensus/gasper"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/mysticeti"
	"github.com/synodkit/synod/consensus/praos"
	"github.com/synodkit/synod/consensus/snowman"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/babeengine"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/node/praosengine"
)

func pick[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

func must[P host.Protocol](p P, err error) P {
	if err != nil {
		panic(err)
	}
	return p
}

// Vary is lifecycle.Service.Vary. Half of the runs keep the defaults.
func Vary(r *rand.Rand, p host.Protocol) (host.Protocol, string) {
	if r.IntN(2) == 0 {
		return p, ""
	}
	switch name, _ := p.Describe(); name {
	case "algorand":
		a := algorand.DefaultParams()
		a.Proposers, a.NextSteps = pick[uint64](r, 5, 20, 50), pick(r, 2, a.NextSteps, 32)
		return must(a.Protocol()), fmt.Sprintf("%d proposers and %d next steps", a.Proposers, a.NextSteps)
	case "gasper":
		c := gasper.Config{SlotsPerEpoch: pick[uint64](r, 1, 2, 3, 6), InactivityPenaltyQuotient: pick[uint64](r, 1<<14, 1<<20)}
		return must(gasper.New(c)), fmt.Sprintf("%+v", c)
	case "jolteon":
		v := pick(r, jolteon.BroadcastVotes, jolteon.LeaderVotes)
		return v.Protocol(), v.String()
	case "mysticeti":
		leaders := pick(r, 1, 3, 7)
		return mysticeti.WithLeaders(leaders), fmt.Sprint(leaders, " leaders per round")
	case "snowman":
		s := snowman.Defaults()
		s.K = pick(r, 12, 20, 28)
		s.AlphaPreference, s.AlphaConfidence = pick(r, s.K/2+1, 3*s.K/4), 3*s.K/4
		s.Beta, s.ConcurrentPolls, s.Pipeline = pick(r, 12, 20), pick(r, 1, 4, 8), pick(r, 1, 2, 4, 8)
		return must(s.Protocol()), fmt.Sprintf("%+v", s)
	}
	return p, ""
}

// VaryEntry is lifecycle.Chain.Vary. Half of the runs keep the defaults.
func VaryEntry(r *rand.Rand, e catalog.Entry) (catalog.Entry, string) {
	if e.Protocol != nil && !e.Traits.Gadget {
		p, drawn := Vary(r, e.Protocol)
		if drawn == "" {
			return e, ""
		}
		return catalog.Of(p, e.Summary, nil), drawn
	}
	if r.IntN(2) == 0 {
		return e, ""
	}
	switch e.Name {
	case "praos", "grandpa-praos":
		p := praos.Params{ActivePerMille: pick[uint64](r, 400, 700, 900)}
		return withProducer(e, func(c catalog.EngineConfig) (*node.Engine, error) {
			return praosengine.New(praosengine.Config{Genesis: c.Genesis, Params: p, Key: c.Key, Store: c.Store, Standby: c.Standby})
		}), fmt.Sprintf("a leader in %d of 1000 slots", p.ActivePerMille)
	case "grandpa":
		p := babe.Params{PrimaryPerMille: pick[uint64](r, 100, 500, 900)}
		p.PrimaryOnly = p.PrimaryPerMille >= 500 && r.IntN(2) == 0
		return withProducer(e, func(c catalog.EngineConfig) (*node.Engine, error) {
			return babeengine.New(babeengine.Config{Genesis: c.Genesis, Params: p, Key: c.Key, Store: c.Store, Standby: c.Standby, Versions: c.Versions})
		}), fmt.Sprintf("a primary author in %d of 1000 slots, and only those: %t", p.PrimaryPerMille, p.PrimaryOnly)
	}
	return e, ""
}

// withProducer replaces the block producer of an entry, and keeps its finality gadget.
func withProducer(e catalog.Entry, producer func(catalog.EngineConfig) (*node.Engine, error)) catalog.Entry {
	e.Engine = func(c catalog.EngineConfig) (*node.Engine, error) {
		engine, err := producer(c)
		if err == nil && e.Traits.Gadget {
			engine, err = hosted.NewGadget(e.Protocol, engine, c)
		}
		if err == nil {
			engine.Name = e.Name
		}
		return engine, err
	}
	return e
}
