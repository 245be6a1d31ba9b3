package raft

import (
	"errors"
	"slices"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
)

var errFalseAlarm = errors.New("availability: a server halts although it has lost nothing")

// wholeGoal is the commit index that counts as progress in a model of the whole table.
const wholeGoal = 4

// whole gives w clients that ask any server for anything, also for what must be declined.
func (b modelBounds) whole(w rule.World[*server]) rule.World[*server] {
	w.MessagesMax = 1024 // ends a walk, whose steps get slower with every message that may be repeated
	w.Invariant = func(tx *rule.Tx, ss []*server) error {
		if slices.ContainsFunc(ss, func(s *server) bool { return s.halted.Get(tx) }) {
			return errFalseAlarm
		}
		return properties(tx, ss)
	}
	w.Goal = func(tx *rule.Tx, ss []*server) bool { return newest(tx, ss) >= Index(min(b.Entries, wholeGoal)) }
	var changes, transfers []any
	for set := range Servers(1 << b.Servers) {
		if set&^b.Change == 0 {
			changes = append(changes, replog.Reconfigure{ID: 7, Voters: set.List()})
		}
	}
	for _, p := range w.Peers {
		transfers = append(transfers, replog.Transfer{ID: 8, To: p})
	}
	leads := func(tx *rule.Tx, s *server) bool { return s.is(tx, leader) }
	// A request that waits while its server is deposed reaches a follower.
	w.Moves = []rule.Rule[[]*server]{
		hostMove("propose", leads, func(_ *rule.Tx, _ []*server, s *server) []any { return []any{Propose{ID: uint64(s.self) + 1}} }),
		hostMove("read", leads, func(tx *rule.Tx, ss []*server, _ *server) []any { return []any{replog.Read{ID: newest(tx, ss)}} }),
		hostMove("change", leads, func(*rule.Tx, []*server, *server) []any { return changes }),
		hostMove("transfer", leads, func(*rule.Tx, []*server, *server) []any { return transfers }),
		hostMove("snapshot", func(tx *rule.Tx, s *server) bool { return s.lastApplied.Get(tx) > s.snapshot.Get(tx).Index },
			func(tx *rule.Tx, _ []*server, s *server) []any {
				return []any{Snapshot{Index: s.lastApplied.Get(tx), Data: []byte("ab")}}
			}),
	}
	return w
}

// hostMove sends one of some requests to a server that is eligible.
func hostMove(name string, eligible func(*rule.Tx, *server) bool, requests func(*rule.Tx, []*server, *server) []any) rule.Rule[[]*server] {
	return rule.For(name, func(tx *rule.Tx, ss []*server) (all []rule.Message) {
		for _, s := range ss {
			if eligible(tx, s) {
				for _, body := range requests(tx, ss, s) {
					all = append(all, rule.Message{From: rule.Host, To: s.self, Body: body})
				}
			}
		}
		return all
	}, func(*rule.Tx, []*server, rule.Message) bool { return true },
		func(tx *rule.Tx, _ []*server, m rule.Message) { tx.Inject(m.From, m.To, m.Body) })
}
