package raft

import "github.com/synodkit/synod/consensus/rule"

// reaches reports that the log goes back far enough for a server that needs this entry next.
func (s *server) reaches(tx *rule.Tx, next Index) bool {
	_, known := s.termAt(tx, next-1)
	return known
}

// say is to speak as the leader. What is said need not be on the leader's disk (section 10.2.1), but its term must be, and with it its vote.
func (s *server) say(tx *rule.Tx, to rule.Peer, m any) {
	if s.ofThisTerm(tx, s.log.Synced(tx)) {
		tx.Early(to, m)
	} else {
		tx.Send(to, m)
	}
}

// stored is the last entry that a majority has on disk.
func (s *server) stored(tx *rule.Tx) Index {
	return s.config(tx).agreed(func(p rule.Peer) uint64 {
		if p == s.self {
			return s.log.Synced(tx)
		}
		return s.peers[p].Get(tx).Match
	})
}

// answered is the last round that a majority has answered.
func (s *server) answered(tx *rule.Tx) uint64 {
	return s.config(tx).agreed(func(p rule.Peer) uint64 {
		if p == s.self {
			return s.round.Get(tx)
		}
		return s.peers[p].Get(tx).Heard
	})
}

// askAll begins a round in which every server is asked, and returns it.
func (s *server) askAll(tx *rule.Tx) uint64 {
	r := s.round.Get(tx) + 1
	s.round.Set(tx, r)
	s.beat.Set(tx, r)
	return r
}

// readable reports that a majority has confirmed, since a read came, that this server leads.
func (s *server) readable(tx *rule.Tx) bool {
	rs := s.reads.Get(tx)
	return len(rs) > 0 && rs[0].Round <= s.confirmed.Get(tx)
}
