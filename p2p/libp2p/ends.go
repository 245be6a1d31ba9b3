package libp2p

import (
	"encoding/binary"
	"net"
	"slices"
	"sync"
	"sync/atomic"
)

// ends is the connection beneath yamux. It follows the frames, and tells of those that end a stream once yamux has dealt with them: when it comes for the next.
type ends struct {
	net.Conn
	tell atomic.Pointer[func()] // called by yamux's reader, so it must not wait; none until the connection has its link

	subscribing sync.Mutex
	subscribers []*func() // one per Network on the host; tell calls them all

	mu    sync.Mutex // over what follows, held while inside a read: yamux's reader is, and at the end Close
	head  [12]byte   // of the frame under way: version, type, flags, stream, length
	got   int        // of the head
	body  uint32     // still to come
	ended bool       // a frame since it last told has ended a stream
	left  bool       // the peer has said that it closes the connection

	parting atomic.Bool // the peer is told why we close

	reads, writes yielder
	outlet        *outlet
}

// Types and flags of yamux's frames.
const (
	data   = 0
	goAway = 3
	fin    = 4
	rst    = 8
)

// subscribe has f called whenever a stream has ended, until cancel is called.
func (e *ends) subscribe(f func()) (cancel func()) {
	e.changeSubscribers(func(all []*func()) []*func() { return append(all, &f) })
	return func() {
		e.changeSubscribers(func(all []*func()) []*func() {
			return slices.DeleteFunc(all, func(other *func()) bool { return other == &f })
		})
	}
}

func (e *ends) changeSubscribers(change func([]*func()) []*func()) {
	e.subscribing.Lock()
	defer e.subscribing.Unlock()
	all := change(slices.Clone(e.subscribers))
	tell := func() {
		for _, f := range all {
			(*f)()
		}
	}
	e.subscribers = all
	e.tell.Store(&tell)
}

// Read implements net.Conn.
func (e *ends) Read(p []byte) (int, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.ended && e.got == 0 && e.body == 0 {
		e.ended = false
		if tell := e.tell.Load(); tell != nil {
			(*tell)()
		}
	}
	n, err := e.Conn.Read(p)
	e.follow(p[:n])
	e.reads.moved(n)
	return n, err
}

// Write implements net.Conn. yamux writes a frame at a time, from one task.
func (e *ends) Write(p []byte) (int, error) {
	n, err := e.Conn.Write(p)
	if p[1] == data {
		e.outlet.wrote(len(p) - len(e.head))
	}
	e.writes.moved(n)
	return n, err
}

// Close implements net.Conn. yamux calls it as soon as it has written why it closes. If the socket were closed then, TCP would answer whatever the peer still sends by a
// reset, and that can overtake the reason. So it is the peer who hangs up, or [muxed.CloseWithError] when that takes too long.
func (e *ends) Close() error {
	e.outlet.end()
	if e.parting.Load() {
		e.mu.Lock() // to the end: yamux's reader would take what follows for what it has missed
		defer e.mu.Unlock()
		for buf := make([]byte, 4<<10); !e.left; {
			n, err := e.Conn.Read(buf)
			if err != nil {
				break
			}
			e.follow(buf[:n])
		}
	}
	return e.Conn.Close()
}

func (e *ends) follow(b []byte) {
	for len(b) > 0 {
		if e.body > 0 {
			n := min(uint64(len(b)), uint64(e.body))
			e.body, b = e.body-uint32(n), b[n:]
			continue
		}
		n := copy(e.head[e.got:], b)
		if e.got, b = e.got+n, b[n:]; e.got < len(e.head) {
			return
		}
		e.got = 0
		switch e.head[1] {
		case data:
			e.body = binary.BigEndian.Uint32(e.head[8:])
		case goAway:
			e.left = true
		}
		e.ended = e.ended || binary.BigEndian.Uint16(e.head[2:])&(fin|rst) != 0
	}
}
