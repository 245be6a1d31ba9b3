package libp2p

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/libp2p/go-libp2p/core/protocol"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

const mockProtocol = "/mock/1"

// rawID and textID are the ID of the peer that a letter names. The mock host is 'm'.
func rawID(name byte) peer.ID     { return peer.ID([]byte{0, 1, name}) }
func textID(name byte) p2p.PeerID { return p2p.PeerID(rawID(name).String()) }

func textIDs(names string) (ids []p2p.PeerID) {
	for _, name := range []byte(names) {
		ids = append(ids, textID(name))
	}
	return ids
}

// mockHost is a host without sockets, in virtual time. It logs what its Network does to connections
// and streams, and the test plays libp2p and the peers.
type mockHost struct {
	host.Host
	t    *testing.T
	net  *Network
	stop func() // ends the scope of the Network

	refuses  atomic.Bool // everybody
	dial     func(context.Context) (network.Conn, error)
	handlers []protocol.ID
	listed   []protocol.ID  // by every peer
	addrs    []ma.Multiaddr // of the host, and of every peer in the peerstore

	mu     sync.Mutex
	log    []string
	conns  []*mockConn
	notify network.Notifiee
	tags   map[string]bool
}

func onMock(t *testing.T, ownership Ownership, script func(*testing.T, *mockHost)) {
	synctest.Test(t, func(t *testing.T) {
		m := &mockHost{t: t, tags: map[string]bool{}}
		cfg := Config{
			Protocols: []string{mockProtocol}, Ownership: ownership, QueueMax: 3, QueuePeerMax: 2,
			Refuse: func(p2p.PeerID) bool { return m.refuses.Load() },
		}
		over, end := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() {
			assert.NoError(t, registry.Run(context.Background(), func(_ context.Context, s *registry.Scope) (err error) {
				m.net, err = Bind(s, m, cfg)
				<-over.Done()
				return err
			}))
		})
		m.stop = func() {
			end()
			running.Wait()
		}
		defer m.stop()
		synctest.Wait()
		script(t, m)
	})
}

func (m *mockHost) locked(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

func (m *mockHost) note(format string, args ...any) {
	m.locked(func() { m.log = append(m.log, fmt.Sprintf(format, args...)) })
}

// did waits, and returns what has been logged since the last call, sorted.
func (m *mockHost) did(within time.Duration) (events string) {
	time.Sleep(within)
	synctest.Wait()
	m.locked(func() {
		slices.Sort(m.log)
		events, m.log = strings.Join(m.log, ", "), nil
	})
	return events
}

// named returns the letters of the peers that a query lists.
func (m *mockHost) named(query func(*stm.Tx) []p2p.PeerID) (names string) {
	synctest.Wait()
	for _, id := range stm.Peek(context.Background(), query) {
		raw, _ := peer.Decode(string(id))
		names += string(raw[2:])
	}
	return names
}

func (m *mockHost) open(name byte) p2p.Stream {
	s, err := m.net.Open(m.t.Context(), textID(name), mockProtocol)
	require.NoError(m.t, err)
	return s
}

func (m *mockHost) gone(s p2p.Stream) error {
	synctest.Wait()
	return stm.Do(context.Background(), s.Gone)
}

// begin runs f beside the test until it waits. The channel receives its result.
func begin(f func() error) <-chan error {
	result := make(chan error, 1)
	go func() { result <- f() }()
	synctest.Wait()
	return result
}

func (m *mockHost) ID() peer.ID                      { return rawID('m') }
func (m *mockHost) Addrs() []ma.Multiaddr            { return m.addrs }
func (m *mockHost) Mux() protocol.Switch             { return mockMux{m: m} }
func (m *mockHost) Network() network.Network         { return mockSwarm{m: m} }
func (m *mockHost) Peerstore() peerstore.Peerstore   { return mockStore{m: m} }
func (m *mockHost) ConnManager() connmgr.ConnManager { return mockManager{m: m} }

func (m *mockHost) SetStreamHandler(id protocol.ID, _ network.StreamHandler) {
	m.handlers = append(m.handlers, id)
}

func (m *mockHost) RemoveStreamHandler(id protocol.ID) {
	m.handlers = slices.DeleteFunc(m.handlers, func(other protocol.ID) bool { return other == id })
}

type mockMux struct {
	protocol.Switch
	m *mockHost
}

func (x mockMux) Protocols() []protocol.ID { return x.m.handlers }

type mockStore struct {
	peerstore.Peerstore
	m *mockHost
}

func (s mockStore) AddAddrs(_ peer.ID, _ []ma.Multiaddr, lifetime time.Duration) {
	assert.Equal(s.m.t, peerstore.TempAddrTTL, lifetime, "a false address must not stay")
}

func (s mockStore) Addrs(peer.ID) []ma.Multiaddr                { return s.m.addrs }
func (s mockStore) GetProtocols(peer.ID) ([]protocol.ID, error) { return s.m.listed, nil }

type mockManager struct {
	connmgr.ConnManager
	m *mockHost
}

func (c mockManager) set(id peer.ID, what string, on bool) bool {
	c.m.locked(func() { c.m.tags[string(id[2:])+what] = on })
	return on
}

func (c mockManager) TagPeer(id peer.ID, _ string, weight int) { c.set(id, "", weight > 5) }
func (c mockManager) UntagPeer(id peer.ID, _ string)           { c.set(id, "", false) }
func (c mockManager) Protect(id peer.ID, _ string)             { c.set(id, "!", true) }
func (c mockManager) Unprotect(id peer.ID, _ string) bool      { return c.set(id, "!", false) }

type mockSwarm struct {
	network.Network
	m *mockHost
}

func (s mockSwarm) Notify(n network.Notifiee)              { s.m.locked(func() { s.m.notify = n }) }
func (s mockSwarm) StopNotify(network.Notifiee)            { s.Notify(network.GlobalNoopNotifiee) }
func (s mockSwarm) Conns() []network.Conn                  { return nil }
func (s mockSwarm) CanDial(_ peer.ID, a ma.Multiaddr) bool { return hasProtocol(a, ma.P_TCP) }

func (s mockSwarm) DialPeer(ctx context.Context, _ peer.ID) (network.Conn, error) {
	return s.m.dial(ctx)
}

func (s mockSwarm) ConnsToPeer(id peer.ID) (conns []network.Conn) {
	s.m.locked(func() {
		for _, c := range s.m.conns {
			if c.RemotePeer() == id && !c.IsClosed() {
				conns = append(conns, c)
			}
		}
	})
	return conns
}
