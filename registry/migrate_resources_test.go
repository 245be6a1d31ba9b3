package registry_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry"
)

// These tests run the patterns for resources of docs/migrating/from-errgroup.md where their naive forms fail.

// fakeDatabase is a connector, its connection and its transaction in one. It logs how each transaction ends.
type fakeDatabase struct{ log func(string) }

func (d fakeDatabase) Connect(context.Context) (driver.Conn, error) { return d, nil }
func (d fakeDatabase) Driver() driver.Driver                        { return nil }
func (d fakeDatabase) Prepare(string) (driver.Stmt, error)          { return nil, errors.ErrUnsupported }
func (d fakeDatabase) Begin() (driver.Tx, error)                    { return d, nil }
func (d fakeDatabase) Close() error                                 { return nil }

func (d fakeDatabase) Commit() error {
	d.log("commit")
	return nil
}

func (d fakeDatabase) Rollback() error {
	d.log("rollback")
	return nil
}

func TestTransactionPatternSurvivesAMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ends []string
		db := sql.OpenDB(fakeDatabase{log: func(what string) { ends = append(ends, what) }})
		defer db.Close()
		require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, outer *registry.Scope) error {
			var h *registry.Handle[*sql.Tx]
			err := registry.Run(ctx, func(_ context.Context, inner *registry.Scope) (err error) {
				h, err = begin(inner, db)
				if err != nil {
					return err
				}
				return h.Move(outer)
			})
			if err != nil {
				return err
			}
			synctest.Wait() // package sql rolls back in the background
			return h.Value().Commit()
		}))
		require.Equal(t, []string{"commit"}, ends)
	})
}

func TestTransactionPatternGivesUpWaitingForAConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := sql.OpenDB(fakeDatabase{log: func(string) {}})
		defer db.Close()
		db.SetMaxOpenConns(1)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		err := registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
			_, first := begin(s, db)
			require.NoError(t, first)
			_, second := begin(s, db)
			return second
		})
		require.ErrorIs(t, err, context.Canceled)
		require.Zero(t, db.Stats().InUse)
	})
}

// idleListener has no clients. Unlike a socket, it lets a bubble report a wait that never ends.
type idleListener struct {
	net.Listener
	closed chan struct{}
}

func (l idleListener) Accept() (net.Conn, error) {
	<-l.closed
	return nil, net.ErrClosed
}

func (l idleListener) Close() error {
	close(l.closed)
	return nil
}

func TestAcceptPatternEndsWithItsScope(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		require.NoError(t, registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
			s.Go("accept", func(ctx context.Context) error {
				_, err := accept(ctx, idleListener{closed: make(chan struct{})})
				return err
			})
			synctest.Wait()
			s.Stop()
			return nil
		}))
	})
}
