package kraft

import (
	"slices"

	"github.com/synodkit/synod/consensus/host/logrules"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/rule"
)

// fetchRequestRules serve fetches. Responses leave at the end of a turn, with all of its entries.
func fetchRequestRules() []rule.Rule[*server] {
	return []rule.Rule[*server]{
		rule.On("AcceptFetchRequest", func(tx *rule.Tx, s *server, m fetchRequest) bool {
			return tx.Given("leads this epoch", s.is(tx, leader) && m.Epoch == s.epoch(tx)) &&
				tx.Given("ValidFetchPosition", s.log.Has(tx, m.Last))
		}, func(tx *rule.Tx, s *server, m fetchRequest) {
			if !s.anyWaiting(tx) {
				s.maxWait.Arm(tx, s.setup.Election/4)
			}
			s.noteFetch(tx, m, replica{EndOffset: max(s.endOffset(tx, tx.From()), m.Last.Index), Waiting: true, Fetch: m})
		}),

		rule.On("DivergingFetchRequest", func(tx *rule.Tx, s *server, m fetchRequest) bool {
			return tx.Given("leads this epoch", s.is(tx, leader) && m.Epoch == s.epoch(tx))
		}, func(tx *rule.Tx, s *server, m fetchRequest) {
			s.noteFetch(tx, m, s.replicas.Get(tx, tx.From()))
			if end, known := s.log.Floor(tx, m.Last); known {
				s.send(tx, tx.From(), divergingResponse{s.header(tx), m.Last, end})
			} else {
				s.send(tx, tx.From(), snapshotResponse{s.header(tx), m.Last, s.log.Base(tx).Index})
			}
		}),

		rule.On("RejectFetchRequest", func(*rule.Tx, *server, fetchRequest) bool { return true },
			func(tx *rule.Tx, s *server, _ fetchRequest) { tx.Send(tx.From(), rejection{s.header(tx)}) }),

		rule.For("AcceptFetchRequest respond", func(tx *rule.Tx, s *server) []rule.Peer { return s.log.Others(tx) },
			func(tx *rule.Tx, s *server, p rule.Peer) bool {
				return tx.Given("a fetch has news or has waited", s.replicas.Get(tx, p).Waiting && (s.hasNews(tx, p) || s.maxWait.Expired(tx)))
			}, func(tx *rule.Tx, s *server, p rule.Peer) {
				r := s.replicas.Get(tx, p)
				s.respond(tx, p, r.Fetch)
				r.Waiting, r.Fetch = false, fetchRequest{}
				s.replicas.Set(tx, p, r)
			}),
	}
}

// partsMax bounds the full messages of one response.
const partsMax = 128

// respond answers a valid fetch with up to FlightBytes of entries, in parts of MessageBytes.
func (s *server) respond(tx *rule.Tx, to rule.Peer, fetch fetchRequest) {
	var entries []replog.Entry
	if !fetch.Probe {
		entries = logrules.Batch(s.log.Entries(tx, fetch.Last.Index, s.available(tx, to)), min(s.setup.FlightBytes, partsMax*s.setup.MessageBytes))
	}
	for last := fetch.Last; ; {
		part := logrules.Batch(entries, s.setup.MessageBytes)
		entries = entries[len(part):]
		s.send(tx, to, fetchResponse{s.header(tx), last, part, s.log.Committed(tx), s.requests.Round(tx), len(entries) > 0})
		if len(entries) == 0 {
			return
		}
		last = position{Term: part[len(part)-1].Term, Index: last.Index + uint64(len(part))}
	}
}

// available returns the last index that a replica may get. An observer gets only committed entries
// until one of this epoch is committed. If it had a later epoch than all voters, it could neither lead
// nor vote for one whose log ends with its promotion.
func (s *server) available(tx *rule.Tx, p rule.Peer) uint64 {
	if s.log.Config(tx).Has(p) || s.log.Committed(tx) > s.epochStart.Get(tx) {
		return s.log.Last(tx).Index
	}
	return s.log.Committed(tx)
}

// noteFetch stores r, and takes a fetch as a sign of life. One whose sender gets no responses does not
// keep the leader in office, since it will never help to commit.
func (s *server) noteFetch(tx *rule.Tx, m fetchRequest, r replica) {
	r.Fetched = true
	s.replicas.Set(tx, tx.From(), r)
	s.requests.Confirm(tx, tx.From(), m.Round)
	if !m.Answered {
		return
	}
	s.support.Set(tx, tx.From(), true)
	if s.hasMajority(tx) {
		s.support.Clear(tx)
		s.resetTimeout(tx)
	}
}

func (s *server) anyWaiting(tx *rule.Tx) bool {
	return slices.ContainsFunc(s.log.Others(tx), func(p rule.Peer) bool { return s.replicas.Get(tx, p).Waiting })
}

func (s *server) hasNews(tx *rule.Tx, p rule.Peer) bool {
	m := s.replicas.Get(tx, p).Fetch
	return m.Probe || !m.Answered || m.Last.Index < s.available(tx, p) || m.HighWatermark < s.log.Committed(tx) ||
		m.Round < s.requests.Round(tx) && s.log.Config(tx).Has(p)
}
