package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

const (
	eventsType    = "text/event-stream"
	heartbeat     = 5 * time.Second // of an idle stream, so that proxies keep it open
	eventWriteMax = 10 * time.Second
	eventPause    = 20 * time.Millisecond // between two events: changes that come faster share one

	// promptClients is how many clients get events at that pace. With more, each pauses for longer, so
	// that a busy node does no more work for them all.
	promptClients = 64
)

// events writes the node's status at once and after each change, until the client or the node is gone. The limit on writing
// the whole answer is replaced by one on each event.
func (h *handler) events(w http.ResponseWriter, r *http.Request) {
	h.eventClients.Add(1)
	defer h.eventClients.Add(-1)
	out := http.NewResponseController(w)
	w.Header().Set("Content-Type", eventsType)
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Accel-Buffering", "no") // or nginx holds events back until its buffer is full
	for last := (*Status)(nil); ; {
		beat := env.Now(r.Context()).Add(h.heartbeat)
		s, err := stm.Query(r.Context(), func(tx *stm.Tx) Status {
			s := h.node.Status(tx)
			tx.Check(last == nil || s != *last || env.Reached(tx, beat))
			return s
		})
		if err != nil {
			return
		}
		text := []byte(": heartbeat\n\n")
		if last == nil || s != *last {
			encoded, _ := json.Marshal(s) // a Status always encodes
			text, last = fmt.Appendf(nil, "data: %s\n\n", encoded), &s
		}
		_ = out.SetWriteDeadline(env.Now(r.Context()).Add(eventWriteMax))
		if _, err := w.Write(text); err != nil || out.Flush() != nil {
			return
		}
		pause := eventPause * time.Duration(max(promptClients, h.eventClients.Load())) / promptClients
		if env.Sleep(r.Context(), pause) != nil {
			return
		}
	}
}
