package libp2p

import (
	"context"
	"io"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	ma "github.com/multiformats/go-multiaddr"
)

// mockConn is a connection that a line describes. The first word is its label, which begins with the
// peer's letter, and the others are traits:
//
//	out, relayed, limited   we have dialled; it leads through peer 'r'; the relay has limits
//	old                     it was opened an hour ago
//	silent, deaf, rude      the peer does not echo; does not even read; resets every stream
//	full, crowded           our limits allow no stream; no stream of a protocol
//	stalled                 a reset blocks for a minute, or until the connection closes
//	/ip4/...                the peer's address
type mockConn struct {
	network.Conn
	m      *mockHost
	words  []string
	opened time.Time
	closed chan struct{}
	why    atomic.Pointer[network.ConnError]
}

// conn returns a connection of which the Network has not been told.
func (m *mockHost) conn(line string) *mockConn {
	c := &mockConn{m: m, words: strings.Fields(line), opened: time.Now(), closed: make(chan struct{})}
	if c.is("old") {
		c.opened = c.opened.Add(-time.Hour)
	}
	m.locked(func() { m.conns = append(m.conns, c) })
	return c
}

func (m *mockHost) notifiee() (n network.Notifiee) {
	m.locked(func() { n = m.notify })
	return n
}

func (m *mockHost) connect(line string) *mockConn {
	c := m.conn(line)
	m.notifiee().Connected(nil, c)
	return c
}

func (c *mockConn) is(trait string) bool               { return slices.Contains(c.words, trait) }
func (c *mockConn) LocalPeer() peer.ID                 { return c.m.ID() }
func (c *mockConn) RemotePeer() peer.ID                { return rawID(c.words[0][0]) }
func (c *mockConn) ConnState() network.ConnectionState { return network.ConnectionState{} }
func (c *mockConn) As(any) bool                        { return false }
func (c *mockConn) IsClosed() bool                     { return c.why.Load() != nil }
func (c *mockConn) Close() error                       { return c.CloseWithError(0) }

func (c *mockConn) RemoteMultiaddr() ma.Multiaddr {
	if last := c.words[len(c.words)-1]; last[0] == '/' {
		return ma.StringCast(last)
	}
	if c.is("relayed") {
		return ma.StringCast("/ip4/127.0.0.1/tcp/1/p2p/" + string(textID('r')) + "/p2p-circuit")
	}
	return ma.StringCast("/ip4/127.0.0.1/tcp/1")
}

func (c *mockConn) Stat() (stat network.ConnStats) {
	stat.Direction, stat.Opened, stat.Limited = network.DirInbound, c.opened, c.is("limited")
	if c.is("out") {
		stat.Direction = network.DirOutbound
	}
	return stat
}

func (c *mockConn) CloseWithError(code network.ConnErrorCode) error {
	c.m.note("close %s %x", c.words[0], uint32(code))
	c.end(code, false)
	return nil
}

func (c *mockConn) end(code network.ConnErrorCode, remote bool) {
	if c.why.CompareAndSwap(nil, &network.ConnError{ErrorCode: code, Remote: remote}) {
		close(c.closed)
		c.m.notifiee().Disconnected(nil, c)
	}
}

func (c *mockConn) NewStream(context.Context) (network.Stream, error) {
	if why := c.why.Load(); why != nil {
		return nil, why
	}
	if c.is("full") {
		return nil, network.ErrResourceLimitExceeded
	}
	c.m.note("open %s", c.words[0])
	s := c.stream()
	go func() {
		if c.is("silent") || c.is("rude") {
			_, _ = io.Copy(io.Discard, s.far)
		} else if !c.is("deaf") {
			_, _ = io.Copy(s.far, s.far)
		}
	}()
	if c.is("rude") {
		s.resetWith(0)
	}
	return s, nil
}

func (c *mockConn) stream() *mockStream {
	near, far := net.Pipe()
	c.m.t.Cleanup(func() { _ = far.Close() })
	return &mockStream{pipeEnd: near, far: far, conn: c}
}

// arrive hands the Network a stream that the peer has opened.
func (c *mockConn) arrive() *mockStream {
	s := c.stream()
	c.m.net.handle(s)
	return s
}

type pipeEnd = net.Conn

// mockStream is a stream over a pipe, whose far end is the peer's.
type mockStream struct {
	swarmMethods
	pipeEnd
	far   net.Conn
	conn  *mockConn
	reset atomic.Pointer[network.StreamError]
}

// resetWith plays the peer's reset, for a reader.
func (s *mockStream) resetWith(code network.StreamErrorCode) {
	s.reset.Store(&network.StreamError{ErrorCode: code, Remote: true})
}

func (s *mockStream) Read(p []byte) (int, error) {
	if err := s.reset.Load(); err != nil {
		return 0, err
	}
	return s.pipeEnd.Read(p)
}

func (s *mockStream) Conn() network.Conn    { return s.conn }
func (s *mockStream) Protocol() protocol.ID { return mockProtocol }
func (s *mockStream) Reset() error          { return s.ResetWithError(0) }

func (s *mockStream) SetProtocol(protocol.ID) error {
	if s.conn.is("crowded") {
		return network.ErrResourceLimitExceeded
	}
	return nil
}

func (s *mockStream) CloseWrite() error {
	s.conn.m.note("fin %s", s.conn.words[0])
	return nil
}

func (s *mockStream) Close() error {
	s.conn.m.note("free %s", s.conn.words[0])
	return nil
}

func (s *mockStream) ResetWithError(code network.StreamErrorCode) error {
	if s.conn.is("stalled") {
		select {
		case <-s.conn.closed:
		case <-time.After(time.Minute):
		}
	}
	s.conn.m.note("reset %s %x", s.conn.words[0], uint32(code))
	return nil
}
