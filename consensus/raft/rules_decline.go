package raft

import (
	"fmt"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
)

// RequestID returns the proposal's ID.
func (m Propose) RequestID() uint64 { return m.ID }

func ruleDecline() rule.Rule[*server] {
	return rule.On("§6.2 decline", func(*rule.Tx, *server, replog.Request) bool { return true },
		func(tx *rule.Tx, s *server, m replog.Request) { tx.Send(rule.Host, s.whyDeclined(tx, m)) })
}

func declined(id uint64, cause replog.Cause, format string, args ...any) replog.Declined {
	return replog.Declined{ID: id, Cause: cause, Detail: fmt.Sprintf(format, args...)}
}

// whyDeclined returns the reason why no rule has taken a request.
func (s *server) whyDeclined(tx *rule.Tx, m replog.Request) replog.Declined {
	id := m.RequestID()
	if p, ok := m.(Propose); ok {
		m = replog.Propose(p)
	}
	if !s.is(tx, leader) {
		if l := s.leader.Get(tx); l != 0 {
			return declined(id, replog.ErrNotLeader, "the leader is %d", l.List()[0])
		}
		return declined(id, replog.ErrNotLeader, "no leader is known")
	}
	pending, members := s.errand.Get(tx), s.config(tx).New
	switch m := m.(type) {
	case replog.Propose:
		if len(m.Data) > s.options.EntryBytes {
			return declined(id, replog.ErrTooLarge, "%d bytes, limit is %d (Options.EntryBytes)", len(m.Data), s.options.EntryBytes)
		}
		if !s.handingOver(tx) {
			return declined(id, replog.ErrBusy, "%d, limit is %d", s.log.Last(tx)-s.commitIndex.Get(tx), uncommittedMax)
		}
	case replog.Reconfigure:
		if len(m.Voters) == 0 {
			return declined(id, replog.ErrInvalidTarget, "a cluster needs at least one member")
		}
	case replog.Transfer:
		if m.To == s.self {
			return declined(id, replog.ErrInvalidTarget, "server %d is the leader already", m.To)
		}
		if !members.Has(m.To) {
			return declined(id, replog.ErrInvalidTarget, "server %d is not among the members %v", m.To, members)
		}
	}
	if pending.Hand {
		return declined(id, replog.ErrTransferInProgress, "to %v", pending.For)
	}
	if pending.For != 0 {
		members = pending.For
	}
	return declined(id, replog.ErrChangeInProgress, "to %v", members)
}
