package simnet

import (
	"context"
	"fmt"
	"maps"
	"sync/atomic"
	"time"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// Throttle limits what the node at an address sends over all its streams together, on top of the
// configured limits. It applies to open and future connections and outlasts restarts. A rate of 0
// removes it. Bytes already sent keep their arrival times.
func (n *Net) Throttle(ctx context.Context, address p2p.PeerID, bytesPerSecond int) error {
	if bytesPerSecond < 0 {
		return fmt.Errorf("simnet: throttle of %s is %d bytes per second, minimum is 0", address, bytesPerSecond)
	}
	var limit *line
	if bytesPerSecond > 0 {
		limit = newLine(bytesPerSecond)
	}
	err := stm.Do(ctx, func(tx *stm.Tx) error {
		throttles := map[p2p.PeerID]*line{}
		maps.Copy(throttles, n.throttles.Get(tx))
		throttles[address] = limit
		n.throttles.Set(tx, throttles)
		if node := n.nodes.Get(tx)[address]; node != nil {
			for _, c := range node.conns.Get(tx) {
				c.out.setThrottle(tx, limit)
			}
		}
		return nil
	})
	switch key := (throttleOf{n, address}); {
	case err != nil:
	case limit == nil:
		mended(ctx, key)
	default:
		broken(ctx, key, fmt.Sprintf("throttled to %d B/s", bytesPerSecond), address)
	}
	return err
}

// throttleOf identifies a throttle in a record.
type throttleOf struct {
	net     *Net
	address p2p.PeerID
}

func (w *way) throttle(tx *stm.Tx) *line {
	if h := w.link.health.Get(tx); h != nil {
		return h.throttles[w.dir]
	}
	return nil
}

func (w *way) setThrottle(tx *stm.Tx, limit *line) {
	if w.throttle(tx) != limit {
		w.link.change(tx, func(h *health) { h.throttles[w.dir] = limit })
	}
}

// send returns the instant at which n bytes have passed both the line and the throttle.
func (w *way) send(tx *stm.Tx, n int, now time.Time) time.Time {
	sent := w.line.send(tx, n, now)
	if limit := w.throttle(tx); limit != nil {
		if at := limit.send(tx, n, now); at.After(sent) {
			return at
		}
	}
	return sent
}

// BytesSent returns the payload bytes that the node at an address has written to streams and sent
// as datagrams, over all its restarts, whether or not they arrived. It is not a step of the
// simulation, and a transaction cannot wait for it to change.
func (n *Net) BytesSent(address p2p.PeerID) int64 {
	if count, ok := n.sent.Load(address); ok {
		return count.(*atomic.Int64).Load()
	}
	return 0
}

// TotalBytesSent returns the sum of BytesSent over all nodes.
func (n *Net) TotalBytesSent() (total int64) {
	for _, count := range n.sent.Range {
		total += count.(*atomic.Int64).Load()
	}
	return total
}

func (n *Net) counter(address p2p.PeerID) *atomic.Int64 {
	count, _ := n.sent.LoadOrStore(address, new(atomic.Int64))
	return count.(*atomic.Int64)
}
