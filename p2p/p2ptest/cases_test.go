package p2ptest_test

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// strict is a stream that does no more than it must: Gone needs Watch, and a passed deadline ends even
// a read that would not wait. It also has the named fault, if any.
type strict struct {
	p2p.Stream
	now      func() time.Time
	fault    string
	peer     *strict
	deadline time.Time
	watched  bool
	ended    bool // it has been reset
}

func (s *strict) late() bool { return !s.deadline.IsZero() && !s.now().Before(s.deadline) }

func (s *strict) SetReadDeadline(t time.Time) error {
	if s.fault == "a passed deadline stays" && s.late() {
		return nil
	}
	s.deadline = t
	return s.Stream.SetReadDeadline(t)
}

func (s *strict) SetWriteDeadline(t time.Time) error {
	if s.fault == "no write deadline" {
		return nil
	}
	return s.Stream.SetWriteDeadline(t)
}

func (s *strict) Read(p []byte) (int, error) {
	s.watched = false
	if s.late() {
		return 0, os.ErrDeadlineExceeded
	}
	if s.fault == "a late reset loses bytes" && s.peer.ended {
		return 0, io.EOF
	}
	n, err := s.Stream.Read(p)
	var reset *p2p.ResetError
	switch {
	case s.fault == "bytes are swapped":
		slices.Reverse(p[:n])
	case s.fault == "the end is another error" && err == io.EOF:
		err = p2p.ErrGone
	case s.fault == "a reset is another error" && errors.As(err, &reset):
		err = p2p.ErrGone
	case s.fault == "a reset names the other side" && errors.As(err, &reset):
		err = &p2p.ResetError{Code: reset.Code, Remote: !reset.Remote}
	case s.fault == "the last code counts" && errors.As(err, &reset):
		err = &p2p.ResetError{Code: p2p.CodeViolation, Remote: true}
	}
	return n, err
}

func (s *strict) Write(p []byte) (int, error) {
	if s.fault == "an empty write ends the stream" && len(p) == 0 {
		return 0, s.CloseWrite()
	}
	n, err := s.Stream.Write(p)
	switch {
	case s.fault == "a write counts no bytes":
		n = 0
	case s.fault == "a reset is another error" && errors.As(err, new(*p2p.ResetError)):
		err = p2p.ErrGone
	}
	return n, err
}

func (s *strict) Reset(code p2p.Code) {
	s.ended = true
	s.Stream.Reset(code)
}

func (s *strict) Watch() {
	s.watched = true
	if s.fault == "Watch changes the bytes" {
		_, _ = s.peer.Stream.Write([]byte{0xff})
	}
}

func (s *strict) Gone(tx *stm.Tx) error {
	err := s.Stream.Gone(tx)
	switch {
	case !s.watched:
		return nil
	case s.fault == "gone once watched", s.fault == "gone for no reason" && err != nil:
		return p2p.ErrGone
	case s.fault == "gone by a deadline" && s.late():
		return os.ErrDeadlineExceeded
	case s.fault == "a deadline ends the watch" && s.late():
		return nil
	}
	return err
}

func TestEachCasePassesACorrectStreamAndFindsItsFaults(t *testing.T) {
	faults := map[string][]string{
		"bytes arrive in order, both ways at once":                       {"bytes are swapped", "a write counts no bytes"},
		"an empty write is nothing":                                      {"an empty write ends the stream"},
		"after CloseWrite the other way goes on":                         {"the end is another error"},
		"a reset after both ways have ended takes nothing from the peer": {"a late reset loses bytes"},
		"a read deadline ends a read and can be lifted":                  {"a passed deadline stays"},
		"a read deadline in the past":                                    {"a passed deadline stays"},
		"a read deadline that passes while bytes come holds up nothing":  {"a passed deadline stays"},
		"a write to a full window waits, until its deadline":             {"no write deadline"},
		"a reset reaches both ends with its code":                        {"a reset is another error", "a reset names the other side"},
		"a reset by another task ends a blocked read":                    {"a reset is another error"},
		"a reset by another task ends a blocked write":                   {"a reset is another error"},
		"the first reset counts":                                         {"the last code counts"},
		"Gone is nil while all is well":                                  {"gone once watched"},
		"Gone reports the peer's reset":                                  {"gone for no reason"},
		"Gone reports the peer's end":                                    {"gone for no reason"},
		"what Watch has read is not lost":                                {"Watch changes the bytes", "gone once watched"},
		"a read deadline that passes under Watch does no harm":           {"gone by a deadline", "a deadline ends the watch"},
	}
	require.Len(t, p2ptest.StreamCases(), len(faults))
	for _, c := range p2ptest.StreamCases() {
		require.Contains(t, faults, c.Name)
		for _, fault := range append(faults[c.Name], "") {
			err := sim.Run(1, func(ctx context.Context) error {
				now := func() time.Time { return env.Now(ctx) }
				a, b := &strict{now: now, fault: fault}, &strict{now: now, fault: fault}
				a.Stream, b.Stream = p2ptest.Pipe(ctx)
				a.peer, b.peer = b, a
				return c.Run(ctx, a, b)
			}).Err
			require.Equal(t, fault == "", err == nil, "%s, fault %q: %v", c.Name, fault, err)
		}
	}
}
