package raft

import (
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
)

// hosting says what runs the rules. It decides the form of their reports, and who moves snapshots.
type hosting uint8

const (
	ownHost      hosting = iota // a user of Table: Standing and Committed; snapshots travel in the rules' messages
	replicaHost                 // FixedProtocol: package replog; snapshots travel in the rules' messages
	protocolHost                // Protocol: package replog; the hosts move snapshots
)

func (s *server) reportLeader(tx *rule.Tx) {
	term, who := s.currentTerm.Get(tx), s.leader.Get(tx)
	switch {
	case s.hosting == ownHost:
		tx.Send(rule.Host, Standing{term, who})
	case who == 0:
		tx.Send(rule.Host, replog.Leadership{Term: uint64(term)})
	default:
		tx.Send(rule.Host, replog.Leadership{Term: uint64(term), Leader: s.list(who)[0], Known: true})
	}
}

func (s *server) reportCommitted(tx *rule.Tx, first Index, es []Entry) {
	if s.hosting == ownHost {
		tx.Send(rule.Host, Committed{first, es})
	} else {
		tx.Send(rule.Host, replog.Committed{First: first, Entries: hostEntries(es)})
	}
}

func (s *server) reportHalt(tx *rule.Tx, err error) {
	if s.hosting == ownHost {
		tx.Send(rule.Host, fatal{err})
	} else {
		tx.Send(rule.Host, replog.Halt{Err: err})
	}
}

func (s *server) reportSnapshot(tx *rule.Tx, snap Snapshot) {
	if s.hosting != protocolHost {
		tx.Send(rule.Host, install{snap})
	}
}

func (s *server) setConfigs(tx *rule.Tx, cs [2]placed) {
	s.configs.Set(tx, cs)
	s.reportConfig(tx)
}

func (s *server) reportConfig(tx *rule.Tx) {
	if s.hosting != ownHost {
		tx.Send(rule.Host, replog.Configured{Config: s.config(tx).forHost()})
	}
}

func (s *server) reportProgress(tx *rule.Tx) {
	if s.hosting == ownHost {
		return
	}
	report := replog.Progress{Last: s.log.Last(tx)}
	for _, p := range audience(tx, s) {
		report.Members = append(report.Members, replog.Match{Peer: p, Index: s.peers[p].Get(tx).Match})
	}
	tx.Early(rule.Host, report)
}

func hostEntries(es []Entry) []replog.Entry {
	out := make([]replog.Entry, len(es))
	for i, e := range es {
		out[i] = replog.Entry{Term: uint64(e.Term), ID: e.ID, Data: e.Data}
		if e.Config != nil {
			config := e.Config.forHost()
			out[i].Config = &config
		}
	}
	return out
}

func (c Configuration) forHost() replog.Config {
	return replog.Config{Voters: c.New.List(), Outgoing: c.Old.List()}
}
