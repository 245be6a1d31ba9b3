package assure

import (
	"context"
	"io"

	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule/explore"
	"github.com/synodkit/synod/consensus/tendermint"
)

// Suite returns all checks of Tendermint: the simulations of any protocol on the host, and the models of this package.
func Suite() assure.Suite {
	return assure.Suite{Protocol: tendermint.Protocol(), Delays: 3, Rules: checkRules}
}

func checkRules(ctx context.Context, w io.Writer, o host.CheckOptions) error {
	if o.Drop == "" {
		if err := assure.WalkRounds(ctx, w, tendermint.RoundSpec(), o); err != nil {
			return err
		}
	}
	a := known()
	a.Seeds = o.Seeds
	if !o.Long {
		a.Unmutated, a.SkipListed = nil, true
	}
	return a.Run(ctx, w, o.Drop)
}

func known() explore.Assurance[*tendermint.Machine] {
	return explore.Assurance[*tendermint.Machine]{
		Name:      "tendermint",
		Worlds:    named(append(small(), tendermint.Bounds{Rounds: 1, Values: 2, Proposes: 0, Crashes: 2})),
		Unmutated: named(large()),
		Deep:      named(deep()),
		Steps:     50_000,
		Forgotten: named(forgotten()),
		Listed:    listed(),
	}
}

func named(bs []tendermint.Bounds) (ns []explore.Named[*tendermint.Machine]) {
	for _, b := range bs {
		ns = append(ns, explore.Named[*tendermint.Machine]{Name: describe(b), World: tendermint.World(b)})
	}
	return ns
}
