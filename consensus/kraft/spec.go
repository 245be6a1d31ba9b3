package kraft

import (
	"slices"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
)

// Spec returns what package assure verifies of KRaft. Its two message delays hold while fetches wait
// at the leader.
//
//go:noinline
func Spec() host.Spec[*Server] { return opaque.Spec[Server](newSpec()) }

func newSpec() host.Spec[*server] {
	type model = host.Model[*server]
	return host.Spec[*server]{Protocol: family(), Invariant: invariant, Delays: 2, Listed: listed(), Models: []model{
		{Name: "one member, two writes, a snapshot and a crash", Members: 1, Turns: true, Unsynced: true, Rounds: 3, Commands: 2, Compactions: 1, Crashes: 1},
		disrupted(model{Name: "two members, one epoch and a write", Members: 2, Rounds: 1, Commands: 1}),
		disrupted(model{Name: "three members, disruptive elections, crashes and snapshots", Members: 3, Crashes: 20, Steps: 40_000,
			Commands: 60, Reads: 60, Compactions: 6}),
		disrupted(model{Name: "changing voters, disruptive elections and lost writes", Members: 3, Joiners: 1, Unsynced: true, Crashes: 20, Steps: 20_000,
			Commands: 10, Reads: 10, Compactions: 4, Moves: changes()}),
		{Name: "one voter and an observer, changes and crashes", Members: 2, Joiners: 1, Turns: true, Once: true, Crashes: 20, Steps: 6000,
			Commands: 6, Moves: changes()},
		{Name: "three members, pre-votes, transfers and duplicates", Members: 3, Turns: true, Crashes: 6, Steps: 10_000,
			Commands: 30, Reads: 10, Transfers: 30, Compactions: 4},
		disrupted(model{Name: "five members and disruptive elections", Members: 5, Joiners: 1, Unsynced: true, Crashes: 10, Steps: 10_000, Long: true,
			Commands: 60, Reads: 60, Compactions: 6, Moves: changes()}),
	}}
}

// disrupted replaces timeouts by elections at any moment. Pre-votes keep most unfit candidates out,
// and so would hide faults of the rules that safety rests on.
func disrupted(m host.Model[*server]) host.Model[*server] {
	m.Turns, m.Once = true, true
	m.Omit = []string{"VoterFetchTimeout", "ResignedElectionTimeout", "CheckQuorumResign", "Resend", "SendFetchRequest again", "SendRequestVote again", "host: report"}
	m.Moves = append(m.Moves, rule.For("campaign", func(tx *rule.Tx, all []*server) (voters []rule.Peer) {
		for _, s := range all {
			if s.log.Electable(tx) {
				voters = append(voters, s.self)
			}
		}
		return voters
	}, func(*rule.Tx, []*server, rule.Peer) bool { return true }, func(tx *rule.Tx, all []*server, p rule.Peer) {
		tx.Inject(rule.Host, p, endQuorumEpoch{header{all[p].epoch(tx), nobody}, []rule.Peer{p}})
	}))
	return m
}

// changes asks leaders to add or remove a voter at any moment, which the host never does.
func changes() []rule.Rule[[]*server] {
	members := func(tx *rule.Tx, all []*server) []rule.Peer {
		return append([]rule.Peer{all[0].self}, all[0].log.Others(tx)...)
	}
	return []rule.Rule[[]*server]{rule.For("add or remove", members, func(*rule.Tx, []*server, rule.Peer) bool { return true },
		func(tx *rule.Tx, all []*server, changed rule.Peer) {
			for _, s := range all {
				voters := slices.DeleteFunc(members(tx, all), func(p rule.Peer) bool { return s.log.Config(tx).Has(p) == (p == changed) })
				if s.is(tx, leader) && len(voters) > 0 { // the ID is repeated only in states that give the same answer
					tx.Inject(rule.Host, s.self, replog.Reconfigure{ID: s.epoch(tx)<<40 | s.log.Last(tx).Index<<20 | s.log.Committed(tx), Voters: voters})
				}
			}
		})}
}
