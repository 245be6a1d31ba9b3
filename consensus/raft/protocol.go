package raft

import (
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
)

// Protocol returns Raft for the consensus host, which adds member IDs, learners, streamed snapshots,
// backups and sessions. Its replicas share neither stores nor clusters with those of [FixedProtocol].
// In a blockchain node, that form runs in its place. A node refuses a copy with other rules
// unless its Fixed is nil or it has another name.
func Protocol() host.LogFamily[*Server] {
	f := logFamily()
	f.Fixed = FixedProtocol()
	return f
}

//go:noinline
func logFamily() host.LogFamily[*Server] {
	return host.LogFamily[*Server]{
		Name: "raft", Messages: Wire(), WriteBytes: writeBytes, Changes: host.JointChanges, Numbers: ServersMax,
		Table: hostTable, Recover: keepState,
	}
}

// keepState lets a recovering member continue with another member's term, vote and log as they are. A
// majority without it holds the newest entries of that log. So the log has every committed entry that
// the member acknowledged, and a candidate that holds one of its forgotten votes cannot win.
func keepState(*rule.Tx, *Server, host.Recovery) error { return nil }

func hostTable(s replog.Setup) rule.Table[*Server] {
	o := Options{
		Servers: SetOf(s.Voters...), Election: s.Election, Heartbeat: s.Heartbeat, Lease: s.Lease,
		EntryBytes: s.EntryBytes, MessageBytes: s.MessageBytes, FlightBytes: s.FlightBytes, Random: s.Random, nextHeartbeat: s.NextHeartbeat,
	}
	return opaque.Table[Server](table(o, protocolHost, ruleClient[replog.Propose](), hostRules()))
}

func hostRules() []rule.Rule[*server] {
	return []rule.Rule[*server]{ruleLearners(), ruleHostCompact(), ruleHostInstall(), ruleTail(), ruleArriving()}
}

// ruleArriving keeps a leader in office while its entries take longer than an election timeout to
// arrive. The answer acknowledges no entry and no round, so it counts only for CheckQuorum.
func ruleArriving() rule.Rule[*server] {
	return rule.On("host: a long message is arriving", func(tx *rule.Tx, s *server, _ replog.Arriving) bool {
		return tx.Given("from the leader", s.is(tx, follower) && s.leader.Get(tx).Has(tx.From()))
	}, func(tx *rule.Tx, s *server, _ replog.Arriving) {
		s.follow(tx)
		tx.Send(tx.From(), appended{Term: s.currentTerm.Get(tx)})
	})
}

// ruleLearners records who gets the log besides the voters (section 4.2.1).
func ruleLearners() rule.Rule[*server] {
	return rule.On("§4.2.1 learners", func(*rule.Tx, *server, replog.Peers) bool { return true },
		func(tx *rule.Tx, s *server, m replog.Peers) {
			members := SetOf(m.Members...)
			if joiners := members &^ s.members.Get(tx) &^ s.config(tx).All(); joiners != 0 && s.is(tx, leader) {
				s.forgetProgress(tx, joiners, s.askAll(tx))
			}
			s.members.Set(tx, members)
		})
}

func ruleHostCompact() rule.Rule[*server] {
	return rule.On("§5.2 compact behind the host's state", func(tx *rule.Tx, s *server, m replog.Compact) bool {
		return tx.Given("newer", m.Index > s.snapshot.Get(tx).Index)
	}, func(tx *rule.Tx, s *server, m replog.Compact) {
		s.compact(tx, hostSnapshot(m.Index, m.Term, m.Config), m.Keep)
	})
}

func ruleHostInstall() rule.Rule[*server] {
	return rule.On("§5.2 install the host's snapshot", func(tx *rule.Tx, s *server, m replog.Install) bool {
		return tx.Given("beyond commitIndex", m.Index > s.commitIndex.Get(tx))
	}, func(tx *rule.Tx, s *server, m replog.Install) {
		if t := Term(m.CommitTerm); t > s.currentTerm.Get(tx) {
			s.enter(tx, t)
		}
		s.installLate(tx, hostSnapshot(m.Index, m.Term, m.Config))
	})
}

func ruleTail() rule.Rule[*server] {
	return rule.On("host: read the tail", func(*rule.Tx, *server, replog.ReadTail) bool { return true },
		func(tx *rule.Tx, s *server, m replog.ReadTail) {
			first := max(m.After, s.log.Base(tx)) + 1
			tx.Send(rule.Host, replog.Tail{ID: m.ID, First: first, Entries: hostEntries(s.log.From(tx, first, s.log.Last(tx)))})
		})
}

// hostSnapshot returns a snapshot whose data stays with the host.
func hostSnapshot(index, term uint64, c replog.Config) Snapshot {
	return Snapshot{Index: index, Term: Term(term), Config: Configuration{New: SetOf(c.Voters...), Old: SetOf(c.Outgoing...)}}
}
