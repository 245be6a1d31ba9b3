package registry_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"

	"github.com/synodkit/synod/registry"
)

// begin opens a database transaction that s owns, and that survives a move to another scope. Its owner rolls it back
// unless it has been committed.
func begin(s *registry.Scope, db *sql.DB) (*registry.Handle[*sql.Tx], error) {
	open := func(ctx context.Context) (*sql.Tx, error) {
		detached, cancel := context.WithCancel(context.WithoutCancel(ctx))
		stop := context.AfterFunc(ctx, cancel) // ctx ends only the wait for a connection
		defer stop()
		return db.BeginTx(detached, nil)
	}
	rollBack := func(_ context.Context, tx *sql.Tx) error {
		if err := tx.Rollback(); !errors.Is(err, sql.ErrTxDone) {
			return err
		}
		return nil // the body has committed
	}
	return registry.Acquire(s, "transaction", open, rollBack)
}

// The body commits, because a close function cannot see whether the scope has failed. The work has a scope of its own,
// so that the commit waits for its tasks and follows none that has failed.
func ExampleAcquire_transaction() {
	db := sql.OpenDB(fakeDatabase{log: func(what string) { fmt.Println(what) }})
	defer db.Close()
	transact := func(ctx context.Context, work func(*registry.Scope, *sql.Tx) error) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			h, err := begin(s, db)
			if err != nil {
				return err
			}
			err = registry.Run(ctx, func(_ context.Context, tasks *registry.Scope) error { return work(tasks, h.Value()) })
			if err != nil {
				return err
			}
			return h.Value().Commit()
		})
	}
	fmt.Println(transact(context.Background(), func(*registry.Scope, *sql.Tx) error { return nil }))
	fmt.Println(transact(context.Background(), func(tasks *registry.Scope, _ *sql.Tx) error {
		tasks.Go("debit", func(context.Context) error { return errors.New("no such account") })
		return nil
	}))
	// Output:
	// commit
	// <nil>
	// rollback
	// debit: no such account
}

// accept waits for a connection. If ctx ends first, it closes the listener, since nothing else interrupts Accept.
func accept(ctx context.Context, listener net.Listener) (net.Conn, error) {
	stop := context.AfterFunc(ctx, func() { _ = listener.Close() })
	defer stop()
	conn, err := listener.Accept()
	if err != nil && ctx.Err() != nil {
		return nil, ctx.Err() // a cancellation, and no failure
	}
	return conn, err
}

// A scope waits for its task before it closes the older listener, so the task must not depend on that.
func ExampleAcquire_listener() {
	listen := func(context.Context) (net.Listener, error) { return net.Listen("tcp", "127.0.0.1:0") }
	shut := func(_ context.Context, listener net.Listener) error {
		if err := listener.Close(); !errors.Is(err, net.ErrClosed) {
			return err
		}
		return nil // accept has closed it
	}
	err := registry.Run(context.Background(), func(_ context.Context, s *registry.Scope) error {
		h, err := registry.Acquire(s, "listener", listen, shut)
		if err != nil {
			return err
		}
		s.Go("accept", func(ctx context.Context) error {
			conn, err := accept(ctx, h.Value())
			if err != nil {
				return err
			}
			return conn.Close()
		})
		return errors.New("the database is down")
	})
	fmt.Println(err)
	// Output: the database is down
}
