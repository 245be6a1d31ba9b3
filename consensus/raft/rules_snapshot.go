package raft

import (
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
)

// postponedBytesMax is how far the log may grow for the sake of a server that is catching up,
// unless the snapshot is larger still.
const postponedBytesMax = 64 << 20

// rulePostponeCompaction drops a new snapshot while a server catches up from the current one. If
// snapshots were taken faster than they can be sent, that server would start over without end.
func rulePostponeCompaction() rule.Rule[*server] {
	return rule.On("host: postpone compaction", func(tx *rule.Tx, s *server, _ Snapshot) bool {
		return tx.Given("a server is catching up", s.snapshotInUse(tx)) &&
			tx.Given("the log is short enough", s.mayPostpone(tx))
	}, func(*rule.Tx, *server, Snapshot) {})
}

func (s *server) snapshotInUse(tx *rule.Tx) bool {
	for _, to := range audience(tx, s) {
		if at := s.peers[to].Get(tx).Snapshot; at != 0 && at == s.snapshot.Get(tx).Index {
			return s.catchUp.Armed(tx) && !s.catchUp.Expired(tx)
		}
	}
	return false
}

func (s *server) mayPostpone(tx *rule.Tx) bool {
	snap := s.wholeSnapshot(tx)
	return entriesBytes(s.log.From(tx, snap.Index+1, s.log.Last(tx))) <= max(postponedBytesMax, len(snap.Data))
}

// Section 5.1: the host has a snapshot. The log keeps a tail for servers that are a little behind.
func ruleCompact() rule.Rule[*server] {
	return rule.On("§5.1 compact", func(tx *rule.Tx, s *server, m Snapshot) bool {
		return tx.Given("newer", m.Index > s.snapshot.Get(tx).Index) &&
			tx.Given("its configuration is known", m.Index >= s.configs.Get(tx)[1].At)
	}, func(tx *rule.Tx, s *server, m Snapshot) {
		m.Term, _ = s.termAt(tx, m.Index)
		cs := s.configs.Get(tx)
		if m.Config = cs[0].Configuration; cs[0].At > m.Index {
			m.Config = cs[1].Configuration
		}
		if !s.large.divert(tx, m) {
			s.compact(tx, m, uint64(s.options.Trailing))
		}
	})
}

func (s *server) compact(tx *rule.Tx, snap Snapshot, trailing uint64) {
	s.setSnapshot(tx, snap)
	s.log.Compact(tx, snap.Index-min(snap.Index, trailing))
}

// Figure 5.3: who needs what the log has forgotten gets the snapshot, piece by piece. An empty piece is the heartbeat, and the first probe.
func ruleInstallSnapshot() rule.Rule[*server] {
	return rule.For("§5 InstallSnapshot", audience, func(tx *rule.Tx, s *server, to rule.Peer) bool {
		return tx.Given("role = leader", s.is(tx, leader)) &&
			tx.Given("its turn", s.owesPiece(tx, to)) &&
			tx.Given("prev is forgotten", !s.reaches(tx, s.peers[to].Get(tx).Next))
	}, func(tx *rule.Tx, s *server, to rule.Peer) {
		p, snap := s.peers[to].Get(tx), s.wholeSnapshot(tx)
		if p.Snapshot != snap.Index {
			p.Snapshot, p.Offset, p.Probing, p.Flight, p.Window = snap.Index, 0, true, 0, windowMin
		}
		m := installSnapshot{Term: s.currentTerm.Get(tx), Snapshot: snap, Offset: p.Offset, Round: s.round.Get(tx)}
		m.Snapshot.Data = s.piece(p, snap)
		if n := uint64(len(m.Snapshot.Data)); n > 0 {
			p.Offset, p.PieceRound = p.Offset+n, m.Round
			s.sent(tx, &p, n+messageOverhead)
		}
		m.Done = p.Offset == uint64(len(snap.Data))
		p.Asked, p.SnapshotRound = m.Round, m.Round
		s.peers[to].Set(tx, p)
		s.say(tx, to, m)
	})
}

func (s *server) owesPiece(tx *rule.Tx, to rule.Peer) bool {
	p := s.peers[to].Get(tx)
	return s.due(tx, &p) || p.Snapshot != 0 && len(s.piece(p, s.wholeSnapshot(tx))) > 0
}

func ruleReceive() rule.Rule[*server] {
	return rule.On("§5 receive", func(*rule.Tx, *server, installSnapshot) bool { return true }, func(tx *rule.Tx, s *server, m installSnapshot) {
		s.follow(tx)
		in, all := s.incoming.Get(tx), false
		switch {
		case m.Snapshot.Index <= s.commitIndex.Get(tx), s.hosting == protocolHost && s.agrees(tx, m.Snapshot.Index, m.Snapshot.Term):
			tx.Send(tx.From(), appended{m.Term, m.Snapshot.Index, m.Round})
			return
		case s.hosting == protocolHost: // the message has no data: the hosts move that
			tx.Send(rule.Host, replog.FetchSnapshot{From: tx.From(), Index: m.Snapshot.Index})
		case m.Offset == 0 && in.Index != m.Snapshot.Index:
			in, all = m.Snapshot, m.Done
		case in.Index != m.Snapshot.Index || in.Term != m.Snapshot.Term:
			in = Snapshot{}
		case m.Offset == uint64(len(in.Data)) && (s.large != nil || len(in.Data)+len(m.Snapshot.Data) <= SnapshotBytesMax):
			in.Data, all = append(in.Data, m.Snapshot.Data...), m.Done
		}
		if all && !s.large.divert(tx, in) {
			s.install(tx, in)
			tx.Send(tx.From(), appended{m.Term, in.Index, m.Round})
			return
		}
		s.incoming.Set(tx, in)
		tx.Send(tx.From(), received{m.Term, m.Snapshot.Index, uint64(len(in.Data)), m.Round})
	})
}

func ruleReceived() rule.Rule[*server] {
	return rule.On("§5 received", func(tx *rule.Tx, s *server, m received) bool {
		return tx.Given("of this snapshot", m.Index == s.snapshot.Get(tx).Index)
	}, func(tx *rule.Tx, s *server, m received) {
		p := s.peers[tx.From()].Get(tx)
		p.Heard = max(p.Heard, m.Round)
		switch {
		case p.Snapshot != m.Index || s.reaches(tx, p.Next): // outdated
		case s.hosting == protocolHost: // only the hosts see the transfer advance
		case m.Offset >= p.Offset:
			p.Offset = min(m.Offset, uint64(len(s.wholeSnapshot(tx).Data)))
			s.arrived(tx, &p)
			s.advanced(tx, tx.From(), &p)
		case m.Round > p.PieceRound: // it answers what was sent after the last piece, so the rest is lost
			p.Offset, p.Flight, p.Window = m.Offset, 0, max(p.Window/4, windowMin)
		case m.Offset > 0:
			s.advanced(tx, tx.From(), &p)
		}
		s.peers[tx.From()].Set(tx, p)
	})
}
