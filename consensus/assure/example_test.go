package assure_test

import (
	"fmt"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// voter is a member of a protocol for one height: member 3 proposes, and three of four votes decide.
type voter struct {
	quorum           uint64
	leads            bool
	proposals, votes *rule.Pool[uint64, chain.Hash]
	asked, decided   *rule.Var[bool]
}

func silent(tx *rule.Tx, p *rule.Pool[uint64, chain.Hash]) bool {
	_, said := p.Own(tx, 1)
	return !said
}

func votingRules() []rule.Rule[*voter] {
	proposed := func(tx *rule.Tx, v *voter) []chain.Hash { return v.proposals.By(tx, 3, 1) }
	return []rule.Rule[*voter]{
		rule.On("build", func(tx *rule.Tx, v *voter, _ host.Applied) bool { return tx.Given("leader", v.leads) },
			func(tx *rule.Tx, _ *voter, _ host.Applied) { tx.Send(rule.Host, host.Build{Token: 1}) }),
		rule.On("propose", func(tx *rule.Tx, v *voter, _ host.Built) bool { return tx.Given("once", silent(tx, v.proposals)) },
			func(tx *rule.Tx, v *voter, m host.Built) { v.proposals.Say(tx, 1, m.Body) }),
		rule.For("validate", proposed, func(tx *rule.Tx, v *voter, _ chain.Hash) bool { return tx.Given("once", !v.asked.Get(tx)) },
			func(tx *rule.Tx, v *voter, b chain.Hash) {
				v.asked.Set(tx, true)
				tx.Send(rule.Host, host.Validate{Body: b})
			}),
		rule.On("vote", func(tx *rule.Tx, v *voter, m host.Validated) bool {
			return tx.Given("valid", m.Valid) && tx.Given("once", silent(tx, v.votes))
		}, func(tx *rule.Tx, v *voter, m host.Validated) { v.votes.Say(tx, 1, m.Body) }),
		rule.For("decide", proposed, func(tx *rule.Tx, v *voter, b chain.Hash) bool {
			return tx.Given("once", !v.decided.Get(tx)) && tx.Given("quorum", v.votes.Weight(tx, 1, b) >= v.quorum)
		}, func(tx *rule.Tx, v *voter, b chain.Hash) {
			v.decided.Set(tx, true)
			tx.Send(rule.Host, host.Decide{Height: 1, Bodies: []chain.Hash{b}})
		}),
	}
}

// voting is the protocol's specification. A faulty proposer sends each of the payloads.
func voting(payloads string) host.Spec[*voter] {
	admission := host.Admission[uint64, chain.Hash]{View: func(round uint64) host.View { return host.View{Round: round} }}
	proposals, votes := host.Facts("proposals", admission), host.Facts("votes", admission)
	return host.Spec[*voter]{
		Protocol: host.Family[*voter]{Name: "voting", Traits: host.Traits{Byzantine: true}, Facts: []host.Kind{proposals, votes},
			Table: func(e host.Epoch) rule.Table[*voter] {
				return rule.Table[*voter]{Rules: votingRules(), New: func(s *rule.Space) *voter {
					return &voter{uint64(consensus.TwoThirds(e.Members.Total())), e.Self == 3, proposals.Pool(s, e), votes.Pool(s, e), rule.Volatile(s, "asked", false), rule.Volatile(s, "decided", false)}
				}}
			}},
		FaultyFacts: func(_ host.Epoch, m host.Model[*voter]) []rule.FaultyFacts {
			var lies []rule.Fact[uint64, chain.Hash]
			for _, payload := range []byte(payloads) {
				lies = append(lies, rule.Fact[uint64, chain.Hash]{Author: m.Faulty[0], Slot: 1, Value: host.ModelBody(chain.Hash{}, 1, payload)})
			}
			return []rule.FaultyFacts{rule.MaySay("proposals", lies...)}
		},
		Listed: map[string]string{"build/leader": "nobody votes for another member's proposal"},
		Models: []host.Model[*voter]{
			{Name: "faulty proposer", Members: 4, Faulty: []rule.Peer{3}, Heights: 1},
			{Name: "faulty voter, a crash", Members: 4, Faulty: []rule.Peer{0}, Heights: 1, Crashes: 1, States: 2000},
			{Name: "faulty proposer, crashes", Members: 4, Faulty: []rule.Peer{3}, Crashes: 4, SlowHost: true, Steps: 3000},
		},
	}
}

// A test deletes a guard and expects a counterexample.
func ExampleExplore() {
	spec := voting("xy")
	fmt.Println(assure.Explore(spec, spec.Models[0], "").Err)
	steps, _, _ := strings.Cut(assure.Explore(spec, spec.Models[0], "decide/quorum").Err.Error(), "\n  then")
	fmt.Println(steps)
	// Output:
	// <nil>
	// two different decisions: p0 decides 1:[<1x>], p1 decides 1:[<1y>]
	//     p0 decide <1x>
	//     p1 decide <1y>
}
