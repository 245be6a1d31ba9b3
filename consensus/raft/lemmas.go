package raft

import (
	"cmp"
	"errors"

	"github.com/synodkit/synod/consensus/rule"
)

// What is promised: the properties of figure 3.2, and what clients rely on.
var (
	errElectionSafety     = errors.New("election safety: two leaders in one term")
	errLogMatching        = errors.New("log matching: the same term at one index, and different entries before")
	errLeaderCompleteness = errors.New("leader completeness: a leader lacks a committed entry")
	errStateMachineSafety = errors.New("state machine safety: two servers have committed different entries")
	errLost               = errors.New("durability: an entry is neither in the log nor in the snapshot")
	errHopeless           = errors.New("availability: a server stands that cannot win")
	errUnanswered         = errors.New("service: a request waits at a server that does not lead")
)

func properties(tx *rule.Tx, ss []*server) error {
	for i, s := range ss {
		for _, t := range ss[:i] {
			if err := pair(tx, s, t); err != nil {
				return err
			}
		}
		switch {
		case s.snapshot.Get(tx).Index < s.log.Base(tx):
			return errLost
		case !s.is(tx, leader) && (len(s.reads.Get(tx)) > 0 || s.errand.Get(tx) != errand{}):
			return errUnanswered
		}
	}
	return nil
}

// winnable is what the question before an election is for (section 9.6), between two servers: who stands has not been refused.
func winnable(tx *rule.Tx, ss []*server) error {
	for i, s := range ss {
		voter := ss[1-i]
		if s.is(tx, candidate) && cmp.Or(cmp.Compare(s.lastTerm(tx), voter.lastTerm(tx)), cmp.Compare(s.log.Last(tx), voter.log.Last(tx))) < 0 {
			return errHopeless
		}
	}
	return properties(tx, ss)
}

// lemmas are about single servers.
func lemmas(tx *rule.Tx, ss []*server) error {
	for _, s := range ss {
		if err := single(tx, ss, s); err != nil {
			return err
		}
	}
	return nil
}

// pair is what two servers must not have between them.
func pair(tx *rule.Tx, s, t *server) error {
	st, tt := s.currentTerm.Get(tx), t.currentTerm.Get(tx)
	if st == tt && s.is(tx, leader) && t.is(tx, leader) {
		return errElectionSafety
	}
	same := common(tx, s, t)
	for i := same + 1; i <= min(s.log.Last(tx), t.log.Last(tx)); i++ {
		a, _ := s.log.At(tx, i)
		if b, _ := t.log.At(tx, i); a.Term == b.Term {
			return errLogMatching
		}
	}
	sc, tc := s.commitIndex.Get(tx), t.commitIndex.Get(tx)
	switch {
	case min(sc, tc) > same:
		return errStateMachineSafety
	case s.is(tx, leader) && st >= tt && tc > same, t.is(tx, leader) && tt >= st && sc > same:
		return errLeaderCompleteness
	}
	return nil
}

// common is how far two logs are the same. What one has forgotten was committed.
func common(tx *rule.Tx, s, t *server) Index {
	i := max(s.log.Base(tx), t.log.Base(tx))
	for {
		a, here := s.log.At(tx, i+1)
		b, there := t.log.At(tx, i+1)
		if !here || !there || a.Term != b.Term || a.ID != b.ID {
			return i
		}
		i++
	}
}

// single is about one server, and what it believes of others.
func single(tx *rule.Tx, ss []*server, s *server) error {
	leads, c := s.is(tx, leader), s.commitIndex.Get(tx)
	change, _ := s.log.At(tx, s.config(tx).At)
	switch {
	case c > s.log.Last(tx):
		return errors.New("committed what is not there")
	case s.is(tx, follower) && s.votes.Get(tx) != 0:
		return errors.New("a follower counts votes")
	case !leads && s.round.Get(tx)+s.confirmed.Get(tx) != 0:
		return errors.New("a follower asks whether it leads")
	case leads && s.configs.Get(tx)[1].At > c && change.Term == s.currentTerm.Get(tx): // a new leader may not know what is committed
		return errors.New("two changes of members at once")
	case !s.orderly(tx):
		return errors.New("members change without a joint configuration between")
	case c > 0 && s.config(tx).At <= c && !replicated(tx, ss, s, c):
		return errors.New("committed without a majority that has it on disk")
	}
	for p, v := range s.peers {
		switch x := v.Get(tx); {
		case !leads && x != progress{}:
			return errors.New("a follower keeps books on others")
		case leads && min(x.Match, s.log.Last(tx)) > common(tx, s, ss[p]) && ss[p].currentTerm.Get(tx) <= s.currentTerm.Get(tx):
			return errors.New("matchIndex beyond what agrees")
		}
	}
	return nil
}

// orderly reports that joint configurations and others take turns in the log (section 4.3).
func (s *server) orderly(tx *rule.Tx) bool {
	was := s.snapshot.Get(tx).Config
	if s.config(tx).At == 0 || s.log.Base(tx) > 0 {
		return true
	}
	for i := Index(1); i <= s.log.Last(tx); i++ {
		e, _ := s.log.At(tx, i)
		if c := e.Config; c != nil {
			if c.Old == 0 && (was.Old == 0 || was.New != c.New) || c.Old != 0 && (was.Old != 0 || was.New != c.Old) {
				return false
			}
			was = *c
		}
	}
	return true
}

// replicated reports whether a quorum has s's entry at i. Entries after a joint configuration may have
// been committed by the new members alone, under a later configuration that s does not have yet.
func replicated(tx *rule.Tx, ss []*server, s *server, i Index) bool {
	c := s.config(tx)
	inLog := c.At > s.log.Base(tx) // a snapshot does not say where its configuration began
	most := func(of Servers, at Index) bool { return (of & holders(tx, ss, s, at)).Len() > of.Len()/2 }
	return most(c.New, i) && (!inLog || most(c.New, c.At) && (c.Old == 0 || most(c.Old, c.At)))
}

// holders are the servers that have s's entry at i, on disk.
func holders(tx *rule.Tx, ss []*server, s *server, i Index) (yes Servers) {
	for _, t := range ss {
		if common(tx, s, t) >= i && t.log.Synced(tx) >= i {
			yes |= SetOf(t.self)
		}
	}
	return yes
}

// promises adds what no rule may break, and to reads that they see what was committed when they were asked: that is their ID.
func promises(r rule.Rule[*server]) rule.Rule[*server] {
	if r.Name() == "§6.4 answer reads" {
		r = r.Ensures("a read sees what was committed before it", func(before, after *rule.Tx, s *server) bool {
			was := s.reads.Get(before)
			for _, x := range was[:len(was)-len(s.reads.Get(after))] {
				if x.ID > s.commitIndex.Get(after) {
					return false
				}
			}
			return true
		})
	}
	if r.Name() == "§4.2.1 change" || r.Name() == "§3.10 transfer" {
		r = r.Ensures("no request is dropped without an answer", func(before, after *rule.Tx, s *server) bool {
			was, is := s.errand.Get(before), s.errand.Get(after)
			return is.For != 0 && (was.For == 0 || was.ID == is.ID)
		})
	}
	if r.Name() == "§5.1 compact" {
		r = r.Ensures("a snapshot has the configuration of its index", func(before, after *rule.Tx, s *server) bool {
			was, is := s.snapshot.Get(before), s.snapshot.Get(after)
			for i := was.Index + 1; i <= is.Index; i++ {
				if e, _ := s.log.At(before, i); e.Config != nil {
					was.Config = *e.Config
				}
			}
			return is.Config == was.Config
		})
	}
	if r.Name() == "§6.4.1 leased read" {
		r = r.Requires("leases are switched on", func(tx *rule.Tx, s *server) bool { return s.options.Lease > 0 || s.lease.Armed(tx) })
	}
	return r.Ensures("what is committed stays", func(before, after *rule.Tx, s *server) bool {
		c := s.commitIndex.Get(before)
		return s.commitIndex.Get(after) >= c && s.log.Last(after) >= c
	})
}
