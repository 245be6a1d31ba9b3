package registry_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/prop"
	"github.com/synodkit/synod/sync/queue"
)

// runServer serves until ctx ends or a client posts to /quit. It writes every accepted record.
func runServer(ctx context.Context, listener net.Listener) error {
	records := queue.FIFO(100, queue.Wait[string]())
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		routes := http.NewServeMux()
		routes.Handle("POST /quit", scoped(func(ctx context.Context, _ *registry.Scope, _ *http.Request) error {
			s.Stop()
			_, err := prop.Send(ctx, records, "stopped by a client")
			return err
		}))
		if err := s.Daemon(ctx, "writer", writeRecords(records)); err != nil {
			return err
		}
		if err := s.Daemon(ctx, "http", serveHTTP(listener, routes)); err != nil {
			return err
		}
		waitForStop(ctx)
		return nil
	}, registry.WithOrderedStop(30*time.Second))
}

// waitForStop returns when ctx ends. Unlike a receive from ctx.Done, it also works in a simulation.
func waitForStop(ctx context.Context) {
	_ = stm.Do(ctx, func(*stm.Tx) error { return stm.ErrRetry }) // the error only says that ctx has ended
}

// runRequest runs work in a scope, and waits at most a second for its clean-up before it calls answer. It returns when
// the clean-up has ended, with the failures that came too late for the answer.
func runRequest(ctx context.Context, work func(context.Context, *registry.Scope) error, answer func(error)) error {
	return registry.Run(ctx, func(ctx context.Context, _ *registry.Scope) error {
		answer(registry.Run(ctx, work, registry.WithGrace(time.Second)))
		return nil
	})
}

// scoped returns a handler that gives each request a scope for its tasks and resources.
func scoped(handle func(context.Context, *registry.Scope, *http.Request) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		work := func(ctx context.Context, s *registry.Scope) error { return handle(ctx, s, r) }
		late := runRequest(r.Context(), work, func(err error) { sendStatus(w, err) })
		if late != nil {
			slog.Error("clean-up failed after the answer", "error", late)
		}
	}
}

// sendStatus completes the response at once, since a slow clean-up keeps the handler from returning.
func sendStatus(w http.ResponseWriter, err error) {
	w.Header().Set("Content-Length", "0")
	if err != nil {
		slog.Error("request failed", "error", err)
		w.Header().Set("Connection", "close") // or the client's next request would wait for that clean-up
		w.WriteHeader(http.StatusInternalServerError)
	}
	_ = http.NewResponseController(w).Flush() // fails only if the client has left
}

// writeRecords returns a daemon that closes the queue when it is cancelled, and writes what is left.
func writeRecords(records *queue.Queue[string]) func(context.Context, func()) error {
	return func(ctx context.Context, ready func()) error {
		ready()
		for record, err := range prop.All(ctx, records) {
			if err == nil {
				fmt.Println("wrote:", record)
			}
		}
		rest, err := stm.Query(ctx, func(tx *stm.Tx) []string {
			records.Close(tx)
			return prop.Rest(tx, records, records.Len(tx))
		})
		for _, record := range rest {
			fmt.Println("wrote:", record)
		}
		return err
	}
}

// serveHTTP returns a daemon that finishes the running requests when it is cancelled.
func serveHTTP(listener net.Listener, handler http.Handler) func(context.Context, func()) error {
	server := &http.Server{Handler: handler, ReadTimeout: 10 * time.Second, WriteTimeout: 10 * time.Second}
	return func(ctx context.Context, ready func()) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			s.Go("accept", func(context.Context) error {
				if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
					return err
				}
				return nil
			})
			ready()
			waitForStop(ctx)
			return server.Shutdown(context.WithoutCancel(ctx))
		})
	}
}

func ExampleWithOrderedStop() {
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		panic(err)
	}
	defer listener.Close()
	fmt.Println(registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("client", func(context.Context) error {
			response, err := http.Post("http://"+listener.Addr().String()+"/quit", "", nil)
			if err != nil {
				return err
			}
			return response.Body.Close()
		})
		return runServer(ctx, listener)
	}))
	// Output:
	// wrote: stopped by a client
	// <nil>
}
