package raft

import "github.com/synodkit/synod/consensus/rule"

// asked is a request of the host that no rule has taken.
type asked interface{ id() uint64 }

func (m Propose) id() uint64  { return m.ID }
func (m read) id() uint64     { return m.ID }
func (m change) id() uint64   { return m.ID }
func (m transfer) id() uint64 { return m.ID }

func ruleDecline() rule.Rule[*Server] {
	return rule.On("§6.2 decline", func(*rule.Tx, *Server, asked) bool { return true },
		func(tx *rule.Tx, s *Server, m asked) { tx.Send(rule.Host, declined{m.id(), s.whyDeclined(tx, m)}) })
}

// whyDeclined returns the reason why no rule has taken a request.
func (s *Server) whyDeclined(tx *rule.Tx, m asked) error {
	if !s.is(tx, leader) {
		if l := s.leader.Get(tx); l != 0 {
			return decline(ErrNotLeader, "the leader is %d", l.List()[0])
		}
		return decline(ErrNotLeader, "no leader is known")
	}
	pending, members := s.errand.Get(tx), s.config(tx).New
	switch m := m.(type) {
	case Propose:
		if len(m.Data) > s.options.EntryBytes {
			return tooLarge(len(m.Data), s.options.EntryBytes)
		}
		if !s.handingOver(tx) {
			return decline(ErrBusy, "%d, limit is %d", s.log.Last(tx)-s.commitIndex.Get(tx), uncommittedMax)
		}
	case change:
		if m.Servers == 0 {
			return decline(ErrInvalidTarget, "a cluster needs at least one member")
		}
	case transfer:
		if m.To == s.self {
			return decline(ErrInvalidTarget, "server %d is the leader already", m.To)
		}
		if !members.Has(m.To) {
			return decline(ErrInvalidTarget, "server %d is not among the members %v", m.To, members)
		}
	}
	if pending.Hand {
		return decline(ErrTransferInProgress, "to %v", pending.For)
	}
	if pending.For != 0 {
		members = pending.For
	}
	return decline(ErrChangeInProgress, "to %v", members)
}
