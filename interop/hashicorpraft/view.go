package hashicorpraft

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"

	"github.com/hashicorp/raft"

	"github.com/synodkit/synod/service"
)

var (
	errCancelled = errors.New("hashicorpraft: Persist has cancelled the snapshot")
	errEmpty     = errors.New("hashicorpraft: Persist has written 0 bytes, but must write the whole state; if that is empty, set Config.EmptySnapshots")
)

// view is a raft.FSMSnapshot as a service.View.
type view struct {
	snapshot   raft.FSMSnapshot
	mayBeEmpty bool
	released   func()
}

// openView calls released once the FSM's snapshot is released, or has failed.
func openView(fsm raft.FSM, mayBeEmpty bool, released func()) (service.View, error) {
	snapshot, err := fsm.Snapshot()
	if err != nil || snapshot == nil {
		released()
		return nil, cmp.Or(err, errors.New("hashicorpraft: Snapshot returned neither a snapshot nor an error"))
	}
	return view{snapshot, mayBeEmpty, released}, nil
}

func (v view) Save(_ context.Context, w io.Writer) error {
	s := &sink{id: rand.Text(), buffer: bufio.NewWriter(w)}
	if err := v.snapshot.Persist(s); err != nil {
		return err
	}
	if err := s.Close(); err != nil { // hashicorp/raft does so too, so Persist may have left it open
		return err
	}
	if !s.written && !v.mayBeEmpty {
		return errEmpty
	}
	return nil
}

func (v view) Release() {
	defer v.released()
	v.snapshot.Release()
}

// sink is a raft.SnapshotSink. As in raft.FileSnapshotSink, only the first Close or Cancel counts. It remembers
// every failure, since the log is compacted after a snapshot that seems to have succeeded.
type sink struct {
	id      string
	buffer  *bufio.Writer // keeps the first error of a write
	written bool
	closed  bool
	err     error
}

func (s *sink) ID() string { return s.id }

func (s *sink) Write(p []byte) (int, error) {
	if s.closed && len(p) > 0 {
		s.err = cmp.Or(s.err, fs.ErrClosed)
		return 0, s.err
	}
	s.written = s.written || len(p) > 0
	return s.buffer.Write(p)
}

func (s *sink) Close() error {
	if !s.closed {
		s.closed = true
		s.err = s.buffer.Flush()
	}
	return s.err
}

func (s *sink) Cancel() error {
	if !s.closed {
		s.closed = true
		s.err = errCancelled
	}
	return nil
}
