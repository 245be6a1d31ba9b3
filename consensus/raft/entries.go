package raft

import "github.com/synodkit/synod/consensus/rule"

// termAt is an entry's term, unless the entry is unknown or forgotten.
func (s *server) termAt(tx *rule.Tx, i Index) (t Term, known bool) {
	if e, ok := s.log.At(tx, i); ok {
		return e.Term, true
	}
	snap := s.snapshot.Get(tx)
	return snap.Term, i == snap.Index
}

// lastTerm is the last entry's.
func (s *server) lastTerm(tx *rule.Tx) Term {
	t, _ := s.termAt(tx, s.log.Last(tx))
	return t
}

// ofThisTerm reports that the entry was made in the current term.
func (s *server) ofThisTerm(tx *rule.Tx, i Index) bool {
	t, known := s.termAt(tx, i)
	return known && t == s.currentTerm.Get(tx)
}

// append puts entries at the end of the log, and takes notice of configurations.
func (s *server) append(tx *rule.Tx, es ...Entry) {
	at := s.log.Last(tx)
	s.log.Append(tx, es...)
	for i := range es {
		if c := es[i].Config; c != nil {
			s.setConfigs(tx, [2]placed{{*c, at + uint64(i) + 1}, s.config(tx)})
		}
	}
}

// truncate drops the entries after last, which conflict with a leader's.
func (s *server) truncate(tx *rule.Tx, last Index) {
	s.log.Truncate(tx, last)
	if cs := s.configs.Get(tx); cs[0].At > last {
		s.setConfigs(tx, [2]placed{cs[1], cs[1]})
	}
}

// agrees reports that the entry at i is one of term t. What is committed is the same everywhere.
func (s *server) agrees(tx *rule.Tx, i Index, t Term) bool {
	mine, known := s.termAt(tx, i)
	return i <= s.commitIndex.Get(tx) || known && mine == t
}

// upToDate is the restriction of section 3.6.1.
func (s *server) upToDate(tx *rule.Tx, last Index, t Term) bool {
	mine := s.lastTerm(tx)
	return t > mine || t == mine && last >= s.log.Last(tx)
}

// install replaces the log's beginning by a snapshot, and all of it if it does not agree with it.
func (s *server) install(tx *rule.Tx, snap Snapshot) {
	if !s.agrees(tx, snap.Index, snap.Term) {
		s.truncate(tx, snap.Index-1)
	}
	s.log.Compact(tx, snap.Index)
	cs := s.configs.Get(tx)
	for i := range cs {
		// A server that joined does not know the first configuration, so its early snapshots name none.
		if cs[i].At <= snap.Index && snap.Config.New != 0 {
			cs[i] = placed{snap.Config, snap.Index}
		}
	}
	s.setConfigs(tx, cs)
	s.setSnapshot(tx, snap)
	s.incoming.Set(tx, Snapshot{})
	s.commitIndex.Set(tx, snap.Index)
	s.lastApplied.Set(tx, snap.Index)
	s.reportSnapshot(tx, snap)
}

// installLate is install for a snapshot that the host has stored meanwhile, whatever this server's
// role is by now.
func (s *server) installLate(tx *rule.Tx, snap Snapshot) {
	if !s.is(tx, follower) {
		s.become(tx, follower, 0)
	}
	s.install(tx, snap)
}
