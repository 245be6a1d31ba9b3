package p2p

import (
	"fmt"
	"os"
	"time"
)

const (
	alarmAfter     = time.Second                    // how soon a wait is interrupted while the session holds something
	stallAlarmsMax = int(writeTimeout / alarmAfter) // a message that has begun must bring outBytes within so many alarms

	// shortLimitMax is the longest time limit that needs no alarm: its tick releases the buffers, and it
	// ends a stalled message nearly as soon.
	shortLimitMax = time.Minute
)

// alarm interrupts the waits of a session that holds a large buffer or a part of a message, in a state
// with a long time limit or none. Like a tick, it is set once and then left alone while messages flow. It
// shares the stream's one read deadline with Session.reads.
type alarm struct {
	at    time.Time // zero if the alarm is not set
	limit time.Time // what Session.reads has asked for; zero is no deadline
	stall stall
}

// stall is how long the awaited message has made no progress. It counts alarms and not time, so
// that a pause of our own is not held against the peer.
type stall struct {
	step   uint64 // Session.steps, which tells the message
	bytes  int    // what was buffered of it when the count began
	alarms int
}

// isFirst reports whether the alarm, and not the time limit, is the stream's read deadline.
func (a *alarm) isFirst() bool {
	return !a.at.IsZero() && (a.limit.IsZero() || a.at.Before(a.limit))
}

// setReadLimit is how Session.reads sets its deadline.
func (s *Session) setReadLimit(t time.Time) error {
	s.alarm.limit = t
	return s.applyReadDeadline()
}

func (s *Session) applyReadDeadline() error {
	if s.alarm.isFirst() {
		return s.conn.Stream.SetReadDeadline(s.alarm.at)
	}
	return s.conn.Stream.SetReadDeadline(s.alarm.limit)
}

// setAlarm is called before each read. A session that holds nothing is not woken.
func (s *Session) setAlarm() error {
	holdsNothing := s.in.len() == 0 && !s.holdsSpare()
	if holdsNothing || s.at.limit <= shortLimitMax || !s.alarm.at.IsZero() {
		return nil
	}
	s.alarm.at = s.reads.clock.Now().Add(alarmAfter)
	if !s.alarm.isFirst() {
		return nil
	}
	return s.applyReadDeadline()
}

// alarmed is called when the alarm has interrupted a read. Nil: go on reading.
func (s *Session) alarmed() error {
	if s.reads.armed == waiting {
		// A stream that holds up our reads, as those of package account do, puts off its deadline by as much.
		// That deadline was the alarm, so the limit must follow. Only what has passed since the limit began counts.
		now, began := s.reads.clock.Now(), s.alarm.limit.Add(-s.at.limit)
		s.alarm.limit = s.alarm.limit.Add(max(0, min(now.Sub(s.alarm.at), now.Sub(began))))
	}
	s.alarm.at = time.Time{}
	s.releaseSpare()
	if err := s.applyReadDeadline(); err != nil {
		return s.fail(err)
	}
	if s.in.len() == 0 {
		return nil
	}
	return s.checkProgress()
}

// checkProgress ends the session if the message that has begun has stalled for too long.
func (s *Session) checkProgress() error {
	stalled := &s.alarm.stall
	if stalled.alarms == 0 || stalled.step != s.steps || s.in.len()-stalled.bytes >= outBytes {
		*stalled = stall{step: s.steps, bytes: s.in.len()}
	}
	stalled.alarms++
	if stalled.alarms < stallAlarmsMax {
		return nil
	}
	if stalled.alarms == stallAlarmsMax { // what the peer has sent before it answers the probe gets one more alarm to arrive
		if _, gone := s.probe(); gone != nil {
			return s.fail(gone)
		}
		return nil
	}
	return s.violate(s.at.Name, Timeout, fmt.Errorf("%d further bytes of a message in %v, want its end or at least %d: %w",
		s.in.len()-stalled.bytes, writeTimeout, outBytes, os.ErrDeadlineExceeded))
}

// holdsSpare reports whether a large buffer is nearly or wholly unused.
func (s *Session) holdsSpare() bool { return s.in.isSpare() || s.outIsSpare() }

func (s *Session) outIsSpare() bool { return cap(s.out) > bufferBytesIdle && len(s.out) == 0 }

// releaseSpare makes holdsSpare false. Small buffers stay, since the session may be a busy one.
func (s *Session) releaseSpare() {
	if s.in.isSpare() {
		s.in.shrink()
	}
	if s.outIsSpare() {
		s.out = nil
	}
}
