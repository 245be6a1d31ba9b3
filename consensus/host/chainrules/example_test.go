package chainrules_test

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/chainrules"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/sim"
)

// Minimmit (arXiv 2508.10862) tolerates f faults among 5f+1 members, and has one round of votes.
func faults(total consensus.Weight) consensus.Weight { return (total - 1) / 5 }
func small(total consensus.Weight) consensus.Weight  { return 2*faults(total) + 1 }
func large(total consensus.Weight) consensus.Weight  { return total - faults(total) }

func config() chainrules.Config {
	return chainrules.Config{
		Name:     "minimmit",
		Notarize: chainrules.Quorum{Pool: "vote", Weight: small},
		Finalize: chainrules.Quorum{Pool: "vote", Weight: large},
		Nullify:  chainrules.Quorum{Pool: "nullify", Weight: small},
	}
}

type state = chainrules.State

func rules() []rule.Rule[*state] {
	return []rule.Rule[*state]{
		chainrules.Learn(), chainrules.Prune(), chainrules.Work(), chainrules.Wake(),
		chainrules.Nullification(), chainrules.Finalization(), chainrules.Build(), chainrules.Propose(), chainrules.Validate(),
		rule.On("vote",
			func(tx *rule.Tx, s *state, m host.Validated) bool {
				return tx.Given("valid", s.Accepted(tx, m)) && tx.Given("silent so far", silent(tx, s, m.Token))
			},
			func(tx *rule.Tx, s *state, m host.Validated) { s.Notarizes.Say(tx, m.Token, s.Candidate.Get(tx)) }),
		rule.For("notarization", chainrules.Notarized,
			func(tx *rule.Tx, s *state, b chainrules.Block) bool {
				return tx.Given("not a past view", b.View >= s.View.Get(tx))
			},
			func(tx *rule.Tx, s *state, b chainrules.Block) {
				if silent(tx, s, b.View) {
					s.Notarizes.Say(tx, b.View, b)
				}
				s.Enter(tx, b.View+1, true)
			}),
		rule.Upon("timeout",
			func(tx *rule.Tx, s *state) bool {
				return tx.Given("silent so far", silent(tx, s, s.View.Get(tx))) && tx.Given("expired", s.Timer.Expired(tx))
			}, nullify),
		rule.Upon("contradiction",
			func(tx *rule.Tx, s *state) bool {
				own, voted := s.Notarizes.Own(tx, s.View.Get(tx))
				return tx.Given("once", voted && chainrules.MaySign(tx, s.Epoch, s.Nullifies, own.View)) &&
					tx.Given("cannot be finalized", against(tx, s, own) >= s.NullifyQuorum)
			}, nullify),
	}
}

func nullify(tx *rule.Tx, s *state) { s.Nullifies.Say(tx, s.View.Get(tx), struct{}{}) }

func silent(tx *rule.Tx, s *state, view uint64) bool {
	return chainrules.MaySign(tx, s.Epoch, s.Notarizes, view) && chainrules.MaySign(tx, s.Epoch, s.Nullifies, view)
}

// against returns the weight of the members that have nullified b's view or voted for a rival.
func against(tx *rule.Tx, s *state, b chainrules.Block) (sum uint64) {
	for i := range s.Epoch.Members.Len() {
		rival := slices.ContainsFunc(s.Notarizes.By(tx, rule.Peer(i), b.View), func(v chainrules.Block) bool { return v != b })
		if rival || s.Nullifies.Has(tx, rule.Peer(i), b.View, struct{}{}) {
			sum += uint64(s.Epoch.Members.At(i).Weight)
		}
	}
	return sum
}

// Five of six members of Minimmit decide, and the sixth catches up.
func Example() {
	cluster := assure.Cluster{Protocol: config().Protocol(rules()...), Members: 6}
	report := sim.Run(1, func(ctx context.Context) error {
		return cluster.Run(ctx, func(ctx context.Context, n *assure.Network) error {
			return errors.Join(n.Stop(ctx, 5), n.Reach(ctx, 10, 0), n.Start(ctx, 5), n.Reach(ctx, 15))
		})
	})
	fmt.Println(report.Err)
	// Output: <nil>
}
