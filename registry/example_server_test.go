package registry_test

import (
	"context"
	"errors"
	"fmt"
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
		routes.HandleFunc("POST /quit", func(w http.ResponseWriter, r *http.Request) {
			s.Stop()
			if _, err := prop.Send(r.Context(), records, "stopped by a client"); err != nil {
				http.Error(w, err.Error(), http.StatusServiceUnavailable)
			}
		})
		if err := s.Daemon(ctx, "writer", writeRecords(records)); err != nil {
			return err
		}
		if err := s.Daemon(ctx, "http", serveHTTP(listener, routes)); err != nil {
			return err
		}
		<-ctx.Done()
		return nil
	}, registry.WithOrderedStop(30*time.Second))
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
			<-ctx.Done()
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
