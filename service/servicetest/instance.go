package servicetest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/service/internal/applytap"
)

// subject is a Config without its types.
type subject struct {
	open      func(ctx context.Context, s *registry.Scope, dir string, into *instance) error
	commands  [][]byte
	canonical bool
}

// instance is an open machine with its applier.
type instance struct {
	applytap.Tap
	machine     service.Snapshotter
	state       func(context.Context) (string, error)
	commands    [][]byte
	uncommitted bool
}

// disk is what a replica finds at its start.
type disk struct {
	dir                string
	restoreInterrupted bool
}

var errClosed = errors.New("servicetest: the machine is closed")

// with opens the machine for the duration of use.
func (s subject) with(ctx context.Context, d disk, use func(*instance) error) error {
	err := registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) (err error) {
		m := &instance{commands: s.commands}
		defer func() { err = cmp.Or(err, failed("Close", m.close(ctx)), errClosed) }() // an error ends the machine's tasks
		if err := s.open(ctx, scope, d.dir, m); err != nil {
			return failed("Open", err)
		}
		if err := m.Applier.Load(ctx, d.restoreInterrupted); err != nil {
			return failed("reading the records", err)
		}
		return use(m)
	})
	if errors.Is(err, errClosed) {
		return nil
	}
	return err
}

func failed(call string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s failed: %w", call, err)
}

// close first ends the transaction of a failed check, for which the database might wait.
func (m *instance) close(ctx context.Context) error {
	if d, ok := m.machine.(service.Discarder); ok && m.uncommitted {
		d.DiscardUncommitted(ctx)
	} else if m.uncommitted {
		_ = m.commit(ctx) // the check has its error already
	}
	if c, ok := m.machine.(io.Closer); ok {
		return c.Close()
	}
	return nil
}

func (m *instance) applied() int { return m.Applier.Applied() }

func (m *instance) applyNext(ctx context.Context) (result string, _ error) {
	next := m.applied()
	m.uncommitted = true
	raw, err := m.Applier.Apply(ctx, m.commands[next])
	return string(raw), failed(fmt.Sprint("Apply of command ", next+1), err)
}

func (m *instance) commit(ctx context.Context) error {
	m.uncommitted = false
	return failed("Commit", m.Applier.Commit(ctx))
}

func (m *instance) sync(ctx context.Context) error {
	if d, ok := m.machine.(service.Durable); ok {
		return failed("Sync", d.Sync(ctx))
	}
	return nil
}

func (m *instance) restore(ctx context.Context, applied int, r io.Reader) error {
	return failed("RestoreSnapshot", m.Applier.RestoreSnapshot(ctx, uint64(applied), r))
}

func (m *instance) snapshot(ctx context.Context) ([]byte, error) {
	view, err := m.Applier.OpenSnapshot(ctx)
	if err != nil {
		return nil, failed("OpenSnapshot", err)
	}
	defer view.Release()
	return save(ctx, view)
}

func save(ctx context.Context, view service.View) ([]byte, error) {
	var saved bytes.Buffer
	err := view.Save(ctx, &saved)
	return saved.Bytes(), failed("saving a view", err)
}
