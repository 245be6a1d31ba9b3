//go:build wide

package scenarios

import (
	"context"
	"errors"
	"io"
	"iter"
	"strings"
	"testing"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// viewingBank has an OpenSnapshot of its own.
type viewingBank struct {
	bank
	open func(context.Context) (service.View, error)
}

func (b viewingBank) OpenSnapshot(ctx context.Context) (service.View, error) { return b.open(ctx) }

// database is a Durable machine without a container among its fields. It is never restarted.
type database struct {
	inner func() machine
}

func (d database) Apply(ctx context.Context, index uint64, c deposit) (int, error) {
	return d.inner().Apply(ctx, index, c)
}

func (d database) OpenSnapshot(ctx context.Context) (service.View, error) {
	return d.inner().OpenSnapshot(ctx)
}

func (d database) RestoreSnapshot(ctx context.Context, r io.Reader) error {
	return d.inner().RestoreSnapshot(ctx, r)
}

func (database) Commit(context.Context, []store.Op) error { return nil }

func (database) Sync(context.Context) error { return nil }

func (database) Records(context.Context) iter.Seq2[store.Entry, error] {
	return func(func(store.Entry, error) bool) {}
}

// checkBackup runs a program as each kind of machine of which Open takes a view.
func checkBackup(t *testing.T, program func(*member) machine) {
	check := func(name string, p host.Protocol, program func(*member) machine) {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				var backup strings.Builder
				_, err := w.newService(p, 1, program)[0].Backup(w.soon(), &backup)
				w.NoError(err)
				w.Contains(backup.String(), "first")
			})
		})
	}
	check("containers", raft.Protocol(), program)
	check("durable", tendermint.Protocol(), func(m *member) machine {
		inner := program(m)
		return database{func() machine { return inner }}
	})
}

func TestViewFuncMayCleanUpWhenItIsSaved(t *testing.T) {
	checkBackup(t, func(m *member) machine {
		reading := stm.NewVar(false) // the database has one connection for readers
		return viewingBank{m.bank, func(ctx context.Context) (service.View, error) {
			if reading.Load(ctx) {
				return nil, errors.New("the connection is in use")
			}
			reading.Store(ctx, true)
			view, err := m.bank.OpenSnapshot(ctx)
			return service.ViewFunc(func(to io.Writer) error {
				defer reading.Store(ctx, false)
				return view.Save(ctx, to)
			}), err
		}}
	})
}

func TestOpenSnapshotMayWaitForOpenToReturn(t *testing.T) {
	checkBackup(t, func(m *member) machine {
		return viewingBank{m.bank, func(ctx context.Context) (service.View, error) {
			if err := stm.Await(ctx, m.opened.Get); err != nil {
				return nil, err
			}
			return m.bank.OpenSnapshot(ctx)
		}}
	})
}

func TestOpenSnapshotMayUseTheReplica(t *testing.T) {
	checkBackup(t, func(m *member) machine {
		return viewingBank{m.bank, func(ctx context.Context) (service.View, error) {
			t.Log("snapshot on", m.Node().ID())
			return m.bank.OpenSnapshot(ctx)
		}}
	})
}

func TestForwardedViewStillNormalizesTimes(t *testing.T) {
	simulate(t, func(w *world) {
		m := w.newService(raft.Protocol(), 1, func(m *member) machine { return viewingBank{m.bank, m.bank.OpenSnapshot} })[0]
		name, _ := m.read("first").Changed.Zone()
		w.Empty(name)
	})
}
