package history

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/stm"
)

const (
	heartbeat = 5 * time.Second  // of an idle stream, so that proxies keep it open
	writeMax  = 10 * time.Second // after which a client that does not read loses its place
	// stillMax ends a stream whose cursor stands still. The node may be halted or cut off, and only a new
	// request lets a balancer choose another one. That request is accepted even by a node that is not ready,
	// so a halt of the whole chain uses up no client's retries.
	stillMax = 30 * time.Second
)

// stream is the state of one client. It has no queue: a slow client only reads the store later.
type stream struct {
	server
	filter selection
	at     cursor // the client has been given all items up to here
	seen   view   // by the last step
}

func (s server) openStream(r *http.Request) (*stream, error) {
	filter, after, err := s.parameters(r, "after")
	if err != nil {
		return nil, err
	}
	opened := &stream{server: s, at: s.index.endOf(stm.Peek(r.Context(), s.index.cfg.Finalized))}
	if opened.filter, err = s.index.selectionOf(filter); err != nil {
		return nil, err
	}
	// A browser that reconnects repeats the first URL, and names its real position in the header.
	if after = cmp.Or(r.Header.Get("Last-Event-ID"), after); after != "" {
		opened.at, err = s.index.parseCursor(after)
	}
	return opened, err
}

// serveStream sends server-sent events until the client or the node is gone, or the cursor stands still.
// After an error it just ends, because the client then reconnects, and gets that error with its status.
func (s server) serveStream(w http.ResponseWriter, r *http.Request) {
	ctx := r.Context()
	client, err := s.openStream(r)
	var events []byte
	if err == nil {
		events, err = client.advance(ctx)
	}
	if err != nil {
		api.Fail(w, err)
		return
	}
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Accel-Buffering", "no") // or nginx holds events back until its buffer is full
	w.Header().Set("Connection", "close")     // or a balancer of connections sends the next request here again
	out := http.NewResponseController(w)
	for moved := env.Now(ctx); err == nil && env.Since(ctx, moved) < stillMax; {
		// An ID without data moves the client past blocks without a match, which the node may soon prune.
		events = fmt.Appendf(events, "id: %v\n\n", client.at)
		_ = out.SetWriteDeadline(env.Now(ctx).Add(writeMax)) // a writer without deadlines needs none
		if _, err := w.Write(events); err != nil || out.Flush() != nil {
			return
		}
		sent := client.at
		events, err = client.awaitEvents(ctx, env.Now(ctx).Add(heartbeat))
		if client.at != sent {
			moved = env.Now(ctx)
		}
	}
}

// awaitEvents returns the next events, or none at a deadline.
func (s *stream) awaitEvents(ctx context.Context, deadline time.Time) (events []byte, err error) {
	for err == nil && len(events) == 0 && env.Now(ctx).Before(deadline) {
		tip := s.seen.Tip.BlockNo
		caughtUp := s.at.height > tip || s.at.place == place{tip, blockEnd}
		err = stm.Await(ctx, func(tx *stm.Tx) bool {
			return !caughtUp || s.index.view.Get(tx) != s.seen || env.Reached(tx, deadline)
		})
		if err == nil {
			events, err = s.advance(ctx)
		}
	}
	return events, err
}

// advance takes one step, and returns its items as events. JSON has no line breaks, so no text of a
// user can end an event or begin another.
func (s *stream) advance(ctx context.Context) (events []byte, _ error) {
	err := s.turns.take(ctx, func() (err error) {
		var read step
		s.seen, err = s.index.reading(ctx, func(v view) (err error) {
			read, err = s.index.stepAfter(ctx, v, s.filter, s.at)
			return err
		})
		if err != nil {
			return err
		}
		for _, item := range read.items {
			if s.filter.showsOnlyHeight(item) {
				events = fmt.Appendf(events, "id: %s\ntruncated: %d\n\n", item.Cursor, item.Height)
				continue
			}
			encoded, err := json.Marshal(item)
			if err != nil {
				return err
			}
			events = fmt.Appendf(events, "id: %s\ndata: %s\n\n", item.Cursor, encoded)
		}
		s.at = read.next
		return nil
	})
	return events, err
}
