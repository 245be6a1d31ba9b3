package pbfttest

import (
	"reflect"
	"slices"
	"testing"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/internal/pbft"
	"github.com/synodkit/synod/consensus/internal/ruletest"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/rule/tabletest"
)

// Thresholds returns the probes for a protocol's two-thirds thresholds. Of n, it needs the messages.
func Thresholds[P any](t *testing.T, f host.Family[P], phases func(P) *pbft.State, n pbft.Names) ruletest.Probes {
	first, second := host.View{Height: 1}, host.View{Height: 1, Round: 1}
	v := pbft.Value{Body: ruletest.FirstBody()}
	committed := pbft.Vote{Timestamp: 1, Value: v}
	rival := pbft.Vote{Timestamp: 1, Value: pbft.Value{Body: chain.Hash{1}}}

	run := func(e host.Epoch, script func(*tabletest.Member[P])) {
		err := tabletest.Run(f.Table(e), e.Self, func(m *tabletest.Member[P]) {
			m.Receive(rule.Host, host.Applied{Restored: true})
			script(m)
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	// examines reports whether the second leader may propose a value, if the voters report a commit or
	// none, and the others report a rival.
	examines := func(s ruletest.Split, reported pbft.Vote, proposed pbft.Value) (sound bool) {
		run(s.Epoch(ruletest.Observer), func(m *tabletest.Member[P]) {
			m.Receive(1, slices.Concat(
				ruletest.Votes(n.Prepares, s.Voters, first, v), ruletest.Votes(n.Complaints, s.All(), first, struct{}{}),
				ruletest.Votes(n.Reports, s.Voters, second, reported), ruletest.Votes(n.Reports, s.Others, second, rival))...)
			var leader rule.Peer
			m.Do(func(tx *rule.Tx, state P) { leader = phases(state).Leader(tx) })
			m.Receive(leader, tabletest.Fact(n.Proposals, leader, second, proposed))
			sound = slices.ContainsFunc(m.Sent(rule.Host), is[host.Validate])
		})
		return sound
	}

	return ruletest.Probes{
		"prepares": func(s ruletest.Split) (commits bool) {
			run(s.Epoch(0), func(m *tabletest.Member[P]) {
				m.Receive(1, ruletest.Votes(n.Prepares, s.Voters, first, v)...)
				own := tabletest.Fact(n.Commits, 0, first, v)
				commits = slices.ContainsFunc(m.Sent(rule.All), func(sent any) bool { return reflect.DeepEqual(sent, own) })
			})
			return commits
		},
		"commits": func(s ruletest.Split) (decides bool) {
			run(s.Epoch(ruletest.Observer), func(m *tabletest.Member[P]) {
				m.Receive(1, ruletest.Votes(n.Commits, s.Voters, first, v)...)
				decides = slices.ContainsFunc(m.Sent(rule.Host), is[host.Decide])
			})
			return decides
		},
		"complaints": func(s ruletest.Split) bool {
			changed := func(tx *rule.Tx, state P) bool { return phases(state).Position(tx) == second }
			return ruletest.Reaches(f, s.Epoch(ruletest.Observer), nil, changed, ruletest.Votes(n.Complaints, s.Voters, first, struct{}{}))
		},
		"reports that bind a value": func(s ruletest.Split) bool { return examines(s, committed, v) },
		"reports that bind none": func(s ruletest.Split) bool {
			return examines(s, pbft.Vote{}, pbft.Value{Body: chain.Hash{2}, Round: 1})
		},
		"certificate": func(s ruletest.Split) bool {
			const commitPool = 2
			return ruletest.Certifies(f, s, canon.NewCodec(committed).Append(nil, committed), commitPool, first, v)
		},
		"status": func(s ruletest.Split) bool { return s.Meets(f) },
	}
}

func is[M any](message any) bool {
	_, ok := message.(M)
	return ok
}
