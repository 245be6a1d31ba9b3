package raft

import (
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
)

// Section 6.4.1: with a lease, nobody else can have committed anything.
func ruleLeased() rule.Rule[*server] {
	return rule.On("§6.4.1 leased read", func(tx *rule.Tx, s *server, _ replog.Read) bool {
		return tx.Given("role = leader", s.is(tx, leader)) &&
			tx.Given("the lease runs", s.lease.Armed(tx) && !s.lease.Expired(tx)) &&
			tx.Given("committed in this term", s.ofThisTerm(tx, s.commitIndex.Get(tx)))
	}, func(tx *rule.Tx, s *server, m replog.Read) {
		tx.Send(rule.Host, replog.Readable{ID: m.ID, Index: s.commitIndex.Get(tx)})
	})
}

// Section 6.4: a read waits until a majority has confirmed, after it came, that its leader leads.
func ruleRead() rule.Rule[*server] {
	return rule.On("§6.4 read", func(tx *rule.Tx, s *server, _ replog.Read) bool {
		return tx.Given("role = leader", s.is(tx, leader))
	}, func(tx *rule.Tx, s *server, m replog.Read) {
		r := s.round.Get(tx) + 1
		s.round.Set(tx, r)
		rs := s.reads.Get(tx)
		s.reads.Set(tx, append(rs[:len(rs):len(rs)], reading{m.ID, r}))
	})
}

func ruleConfirmed() rule.Rule[*server] {
	return rule.Upon("§6.4 confirmed", func(tx *rule.Tx, s *server) bool {
		return tx.Given("role = leader", s.is(tx, leader)) &&
			tx.Given("a majority has answered", s.round.Get(tx) > s.confirmed.Get(tx) && s.answered(tx) > s.confirmed.Get(tx))
	}, func(tx *rule.Tx, s *server) {
		s.confirmed.Set(tx, s.answered(tx))
		s.keepLeading(tx)
		if s.confirmed.Get(tx) >= s.leaseOf.Get(tx) {
			s.lease.ArmAs(tx, s.leasing)
		}
	})
}

func ruleReadable() rule.Rule[*server] {
	return rule.Upon("§6.4 answer reads", func(tx *rule.Tx, s *server) bool {
		return tx.Given("leadership is confirmed since a read came", s.readable(tx)) &&
			tx.Given("committed in this term", s.ofThisTerm(tx, s.commitIndex.Get(tx)))
	}, func(tx *rule.Tx, s *server) {
		rs := s.reads.Get(tx)
		for ; len(rs) > 0 && rs[0].Round <= s.confirmed.Get(tx); rs = rs[1:] {
			tx.Send(rule.Host, replog.Readable{ID: rs[0].ID, Index: s.commitIndex.Get(tx)})
		}
		s.reads.Set(tx, rs)
	})
}

// A lease is measured from before its question leaves, one after the other.
func ruleHeartbeat() rule.Rule[*server] {
	return rule.Upon("§3.4 heartbeat", func(tx *rule.Tx, s *server) bool {
		return tx.Given("role = leader", s.is(tx, leader)) &&
			tx.Given("heartbeat", s.heartbeat.Expired(tx))
	}, func(tx *rule.Tx, s *server) {
		s.askAll(tx)
		s.reportProgress(tx)
		s.ticks.Set(tx, s.ticks.Get(tx)+1)
		if next := s.options.nextHeartbeat; next != nil {
			s.heartbeat.Arm(tx, next(tx))
		} else {
			s.heartbeat.Arm(tx, s.options.Heartbeat)
		}
		if s.options.Lease > 0 && s.confirmed.Get(tx) >= s.leaseOf.Get(tx) {
			s.leaseOf.Set(tx, s.round.Get(tx))
			s.leasing.Arm(tx, s.options.Lease)
		}
	})
}
