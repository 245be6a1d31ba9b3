package p2p

import (
	"github.com/synodkit/synod/p2p/table"
)

// pipeline is a run of messages that are sent before the first is answered: MessageSpec.Pipeline.
type pipeline struct {
	from    *place // where they are sent from, and where each one's answers lead back to
	message *step
	count   int  // sent, and not wholly answered
	full    bool // High were under way, and more than Low still are
	behind  backlog
}

// Ahead sends m, which the table pipelines, without waiting for the answers to those before. Until all are answered the session receives: Recv gives the
// answers in order, and State is that of the oldest message that is not yet answered.
func (s *Session) Ahead(m table.Message) error {
	if s.err != nil {
		return s.err
	}
	from := s.at
	if s.sent.count > 0 {
		from = s.sent.from
	}
	spec := from.find(int(m.Tag()))
	switch {
	case from.Agency != s.role:
		return s.misuse("Ahead of %T by the %s, agency is with %s", m, s.role, from.Agency)
	case spec == nil || spec.Pipeline.High == 0:
		return s.misuse("Ahead of %T, which %s does not pipeline", m, from.Name)
	case s.sent.count == spec.Pipeline.High:
		return s.misuse("Ahead of %T: %d are under way already", m, s.sent.count)
	}
	size, err := s.say(from, spec, m)
	if err != nil {
		return err
	}
	if s.sent.count == 0 {
		s.sent.from, s.sent.message, s.at = from, spec, spec.to
	}
	s.sent.count++
	s.sent.full = s.sent.full || s.sent.count == spec.Pipeline.High
	s.sent.enter(size)
	return s.writeFull(size)
}

// Room says whether to send another message ahead now: up to the High mark, and from there not before only Low are under way, so that they travel in batches.
// There is also no room while another request could leave both sides waiting in a write: see Pipelines in the package comment.
func (s *Session) Room() bool { return !s.sent.full && s.sent.takesAnother() }

// Outstanding is how many messages were sent ahead and are not wholly answered.
func (s *Session) Outstanding() int { return s.sent.count }

// answered is called when a message has come: if it was the last one of an answer, the next message's answer is due.
func (p *pipeline) answered(at *place) *place {
	if p.count == 0 || at != p.from {
		return at
	}
	p.count--
	p.leave()
	p.full = p.full && p.count > p.message.Pipeline.Low
	if p.count > 0 {
		return p.message.to
	}
	return at
}
