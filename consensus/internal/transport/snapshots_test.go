package transport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/env"
)

// echoAfter answers each snapshot request with itself.
func echoAfter(d time.Duration) func(*Config) {
	return func(c *Config) {
		c.Snapshots = func(ctx context.Context, _ consensus.ID, request []byte) ([]byte, error) {
			return request, env.Sleep(ctx, d)
		}
	}
}

func TestALongSnapshotRequestIsNeitherSentNorServed(t *testing.T) {
	simulate(t, plan{nodes: 2, tune: echoAfter(0)}, func(w *world) {
		asker, long := w.nodes[0], make([]byte, snapshotRequestMax+1)
		answer, err := asker.AskSnapshot(w.ctx, idOf(1), long[1:])
		w.check(len(answer) == snapshotRequestMax, "%d bytes, error %v", len(answer), err)
		_, err = asker.AskSnapshot(w.ctx, idOf(1), long)
		w.check(strings.Contains(fmt.Sprint(err), "limit is 256"), "sending it: %v", err)
		_, err = asker.snapshots.ask(w.ctx, envelope{from: idOf(0), to: idOf(1), message: long})
		w.check(errors.Is(err, ErrUnreachable), "serving it: %v", err)
	})
}

func TestASessionCarriesOneSnapshotRequestAtATime(t *testing.T) {
	simulate(t, plan{nodes: 2, tune: echoAfter(2 * routeLimit)}, func(w *world) {
		var first []byte
		w.scope.Go("ask", func(ctx context.Context) (err error) {
			first, err = w.nodes[0].AskSnapshot(ctx, idOf(1), []byte("first"))
			return err
		})
		w.sleep(latency)
		second, err := w.nodes[0].AskSnapshot(w.ctx, idOf(1), []byte("second"))
		w.check(errors.Is(err, ErrUnreachable), "the second request got %q, error %v", second, err)
		w.sleep(2 * routeLimit)
		w.check(string(first) == "first", "the first request got %q", first)
	})
}

func TestASnapshotRequestWithoutARouteFails(t *testing.T) {
	simulate(t, plan{nodes: 1, members: 2}, func(w *world) {
		_, err := w.nodes[0].AskSnapshot(w.ctx, idOf(1), nil)
		w.check(errors.Is(err, ErrUnreachable), "error %v", err)
	})
}

func TestASnapshotAnswerIsOneWholeRecord(t *testing.T) {
	for cause, reply := range map[string]func(*link) error{
		"two answers":          func(l *link) error { return cmp.Or(l.write([]byte{1}), l.write(nil)) },
		"ends inside a record": func(l *link) error { return l.Send(&msgChunk{opaque{make([]byte, chunkBytes)}}) },
	} {
		faulty := func(_ int, f *fake) {
			f.sides[snapshotKind].serve = func(_ context.Context, l *link) error {
				return l.answer(func([]byte) error { return reply(l) })
			}
		}
		simulate(t, plan{nodes: 2, tamper: faulty}, func(w *world) {
			_, err := w.nodes[0].AskSnapshot(w.ctx, idOf(1), nil)
			w.check(errors.Is(err, ErrUnreachable), "error %v", err)
			w.sleep(latency)
			w.blamed(peerOf(1))
			w.check(strings.Contains(fmt.Sprint(w.nodes[0].reports), cause), "reports: %v", w.nodes[0].reports)
		})
	}
}
