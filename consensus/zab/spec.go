package zab

import (
	"slices"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
)

// Spec returns what package assure verifies of Zab.
//
//go:noinline
func Spec() host.Spec[*Server] { return opaque.Spec[Server](newSpec()) }

func newSpec() host.Spec[*server] {
	type model = host.Model[*server]
	return host.Spec[*server]{Protocol: family(), Invariant: invariant, Delays: 2, Listed: listed(), Models: []model{
		{Name: "one member, two writes, a snapshot and a crash", Members: 1, Turns: true, Unsynced: true, Rounds: 2, Commands: 2, Compactions: 1, Crashes: 1},
		{Name: "two members, one epoch and a write", Members: 2, Turns: true, Once: true, Rounds: 1, Commands: 1,
			Omit: []string{"Timeout", "NotmsgTimeout"}, Bound: firstSession},
		withOracle(model{Name: "three members under any leaders, crashes and snapshots", Members: 3, Crashes: 20, Steps: 40_000,
			Commands: 60, Reads: 60, Compactions: 6}),
		withOracle(model{Name: "changing voters under any leaders, and lost writes", Members: 3, Joiners: 1, Unsynced: true, Crashes: 20, Steps: 40_000,
			Commands: 10, Reads: 10, Compactions: 4, Moves: changes()}),
		{Name: "one voter and an observer, changes and crashes", Members: 2, Joiners: 1, Turns: true, Once: true, Crashes: 20, Steps: 6000,
			Commands: 6, Moves: changes()},
		{Name: "three members, elections, transfers and duplicates", Members: 3, Turns: true, Crashes: 6, Steps: 10_000,
			Commands: 30, Reads: 10, Transfers: 30, Compactions: 4},
		withOracle(model{Name: "three members under any leaders, and long messages", Members: 3, Crashes: 10, Steps: 10_000,
			Commands: 60, Reads: 60, Compactions: 6, Moves: longMessages()}),
		withOracle(model{Name: "five members under any leaders", Members: 5, Joiners: 1, Unsynced: true, Crashes: 10, Steps: 10_000, Long: true,
			Commands: 60, Reads: 60, Compactions: 6, Moves: changes()}),
	}}
}

// withOracle replaces elections and timeouts by the leader oracle of Zab.tla. A real election seldom
// picks an unfit leader, and so would hide faults of the later phases.
func withOracle(m host.Model[*server]) host.Model[*server] {
	m.Turns, m.Once = true, true
	m.Omit = []string{"FollowerShutdown", "ReceiveNotmsg", "LeaderShutdown", "UpdateProposal", "WaitNewNotmsg", "NotmsgTimeout", "Timeout of", "Timeout: send"}
	pairs := func(_ *rule.Tx, all []*server) (pairs [][2]rule.Peer) {
		for _, a := range all {
			for _, b := range all {
				pairs = append(pairs, [2]rule.Peer{a.self, b.self})
			}
		}
		return pairs
	}
	m.Moves = append(m.Moves,
		rule.For("UpdateLeader", pairs, func(tx *rule.Tx, all []*server, p [2]rule.Peer) bool {
			return tx.Given("may lead", all[p[0]].history.Electable(tx) && p[0] != p[1])
		}, func(tx *rule.Tx, all []*server, p [2]rule.Peer) {
			all[p[0]].become(tx, leading, discovery, 0, all[p[0]].selfVote(tx))
			assignLeader(tx, all[p[0]], all[p[1]])
		}),
		rule.For("FollowLeader", pairs, func(tx *rule.Tx, all []*server, p [2]rule.Peer) bool {
			return tx.Given("leads", all[p[0]].is(tx, leading) && p[0] != p[1])
		}, func(tx *rule.Tx, all []*server, p [2]rule.Peer) { assignLeader(tx, all[p[0]], all[p[1]]) }),
	)
	return m
}

func assignLeader(tx *rule.Tx, leader, follower *server) {
	follower.become(tx, following, discovery, 0, leader.selfVote(tx))
	tx.Inject(follower.self, leader.self, followerInfo{follower.accepted.Get(tx).Epoch})
}

// firstSession bounds a model of two members to one synchronization.
func firstSession(tx *rule.Tx, all []*server) bool {
	return all[0].sessionOf(tx, 1).Number+all[1].sessionOf(tx, 0).Number <= 1
}

// changes asks leaders for any set of voters at any moment, which the host never does.
func changes() []rule.Rule[[]*server] {
	sets := func(_ *rule.Tx, all []*server) [][]rule.Peer {
		sets := [][]rule.Peer{nil}
		for _, s := range all {
			for _, set := range sets {
				sets = append(sets, append(slices.Clip(set), s.self))
			}
		}
		return sets[1:]
	}
	return []rule.Rule[[]*server]{rule.For("reconfig", sets, func(*rule.Tx, []*server, []rule.Peer) bool { return true },
		func(tx *rule.Tx, all []*server, voters []rule.Peer) {
			for _, s := range all {
				if s.leadsIn(tx, broadcast) { // the ID is repeated only in states that give the same answer
					tx.Inject(rule.Host, s.self, replog.Reconfigure{ID: s.epoch.Get(tx)<<40 | s.last(tx)<<20 | s.history.Committed(tx), Voters: voters})
				}
			}
		})}
}

// longMessages tells a follower at any moment that a message of its leader is arriving.
func longMessages() []rule.Rule[[]*server] {
	followers := func(tx *rule.Tx, all []*server) (followers []rule.Peer) {
		for _, s := range all {
			if s.is(tx, following) {
				followers = append(followers, s.self)
			}
		}
		return followers
	}
	return []rule.Rule[[]*server]{rule.For("long message", followers, func(*rule.Tx, []*server, rule.Peer) bool { return true },
		func(tx *rule.Tx, all []*server, p rule.Peer) {
			tx.Inject(all[p].vote.Get(tx).Leader, p, replog.Arriving{})
		})}
}
