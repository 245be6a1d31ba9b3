package assure_test

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/gasper"
	"github.com/synodkit/synod/consensus/grandpa"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/sim"
)

func withoutRules[P any](f host.Family[P], omit func(rule.Rule[P]) bool) host.Protocol {
	table := f.Table
	f.Table = func(e host.Epoch) rule.Table[P] {
		t := table(e)
		t.Rules = slices.DeleteFunc(t.Rules, omit)
		return t
	}
	return f
}

func deafTo[M, P any](f host.Family[P]) host.Protocol {
	return withoutRules(f, func(r rule.Rule[P]) bool { return r.Takes(reflect.TypeFor[M]()) })
}

func jolteonWithout(prefix string) host.Protocol {
	return withoutRules(jolteon.Protocol(), func(r rule.Rule[*jolteon.State]) bool { return strings.HasPrefix(r.Name(), prefix) })
}

func withTraits[P any](f host.Family[P], edit func(*host.Traits)) host.Protocol {
	edit(&f.Traits)
	return f
}

func TestAMissingRuleOrTraitIsNamed(t *testing.T) {
	for _, c := range []struct {
		want     string
		protocol host.Protocol
	}{
		{"takes host.Built", deafTo[host.Built](jolteon.Protocol())},
		{"takes host.Validated", deafTo[host.Validated](jolteon.Protocol())},
		{"takes host.Work", deafTo[host.Work](jolteon.Protocol())},
		{"takes host.Learned", deafTo[host.Learned](jolteon.Protocol())},
		{"takes host.Applied", deafTo[host.Applied](jolteon.Protocol())},
		{"takes host.Applied", deafTo[host.Applied](tendermint.Protocol())},
		{"takes host.Tick", deafTo[host.Tick](gasper.Protocol())},
		{"send host.Entered", jolteonWithout("Init")},
		{"send host.Build", jolteonWithout("Build")},
		{"send host.Validate", jolteonWithout("RegisterProposal")},
		{"send host.Decide", jolteonWithout("Commit")},
		{"Traits.Speculates", withTraits(jolteon.BroadcastVotes.Protocol(), func(t *host.Traits) { t.Speculates = false })},
		{"Traits.Forks", withTraits(gasper.Protocol(), func(t *host.Traits) { t.Forks, t.Speculates = false, false })},
		{"Traits.Ticks", withTraits(gasper.Protocol(), func(t *host.Traits) { t.Ticks = false })},
		{"Traits.Gadget", withTraits(grandpa.Protocol(), func(t *host.Traits) { t.Gadget = false })},
	} {
		t.Run(c.want, func(t *testing.T) {
			cluster := assure.Cluster{Protocol: c.protocol, Members: 2, Latency: time.Second, // few rounds pass before Reach gives up
				Configure: func(_ int, c *host.Config) { c.Pace.First = 4 * time.Second }}
			err := sim.Run(1, func(ctx context.Context) error {
				return cluster.Run(ctx, func(ctx context.Context, n *assure.Network) error {
					if err := n.Reach(ctx, 5); err != nil {
						return err
					}
					return errors.Join(n.Stop(ctx), n.Start(ctx), n.Reach(ctx, 10))
				})
			}).Err
			require.ErrorContains(t, err, c.want)
			require.NotContains(t, err.Error(), "no votes from")
		})
	}
	require.ErrorContains(t, assure.Suite{Protocol: deafTo[host.Built](jolteon.Protocol())}.Networks()["delays"](0).Err, "takes host.Built")
}

func TestCampaignsFollowTheThresholds(t *testing.T) {
	for want, edit := range map[string]func(*host.Traits){
		"10 members": func(t *host.Traits) { t.Quorum = func(n consensus.Weight) consensus.Weight { return n - (n-1)/9 } },
		"6 members":  func(t *host.Traits) { t.Witness = func(n consensus.Weight) consensus.Weight { return (n-1)/5 + 1 } },
	} {
		unstartable := func(_ int, c *host.Config) { c.App = nil } // a failure shows the plan
		err := assure.Suite{Protocol: withTraits(jolteon.Protocol(), edit), Configure: unstartable}.Networks()["twins"](0).Err
		require.Regexp(t, want+", 0 spares, [12] twins", err)
	}
}
