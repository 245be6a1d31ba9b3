package process_test

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/netns"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

func bind(t *testing.T, s *registry.Scope, c libp2p.HostConfig) *libp2p.Network {
	_, key, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	c.Key = key
	h, err := libp2p.NewHost(c)
	require.NoError(t, err)
	t.Cleanup(func() { _ = h.Close() })
	network, err := libp2p.Bind(s, h, libp2p.Config{Protocols: []string{"/test/1"}, Refuse: c.Refuse})
	require.NoError(t, err)
	return network
}

// review returns what is current after some time.
func review(t *testing.T, d *process.Dials, after time.Duration, working ...p2p.PeerID) []process.Failure {
	now := env.ClockOf(t.Context()).Elapsed() + after
	current, err := stm.Query(t.Context(), func(tx *stm.Tx) []process.Failure {
		current, _ := d.Review(tx, now, working, nil)
		return current
	})
	require.NoError(t, err)
	return current
}

// The causes are recognized by their texts, so these come from libp2p itself. The namespace has only loopback.
func TestEachFailureOfADialIsNamed(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	silent, err := net.Listen("tcp", "127.0.0.1:7002")
	require.NoError(t, err)
	defer silent.Close()
	done := errors.New("done")
	require.ErrorIs(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		everybody := func(p2p.PeerID) bool { return true }
		running := bind(t, s, libp2p.HostConfig{Listen: "/ip4/127.0.0.1/tcp/7001"})
		banning := bind(t, s, libp2p.HostConfig{Refuse: everybody})
		at := func(place string) string { return fmt.Sprint(place, "/p2p/", banning.Self()) }
		for _, c := range []struct {
			cause, address string
			dialler        libp2p.HostConfig
		}{
			{cause: "connection refused", address: at("/ip4/127.0.0.1/tcp/7000")},
			{cause: "wrong peer ID", address: at("/ip4/127.0.0.1/tcp/7001")},
			{cause: "timeout", address: at("/ip4/127.0.0.1/tcp/7002"), dialler: libp2p.HostConfig{DialTimeout: 100 * time.Millisecond}},
			{cause: "no route", address: at("/ip4/198.51.100.1/tcp/7001")},
			{cause: "name not resolved", address: at("/dns4/peer.invalid/tcp/7001")},
			{cause: "other transport", address: at("/ip4/127.0.0.1/udp/7001/quic-v1")},
			{cause: "malformed address", address: "127.0.0.1:7001"},
			{cause: "banned by this node", address: running.Addrs()[0], dialler: libp2p.HostConfig{Refuse: everybody}},
			{cause: "closed by the peer", address: banning.Addrs()[0]},
		} {
			dials := process.NewDials("self", []string{c.address}, 0)
			require.Empty(t, review(t, dials, 0))
			peer, err := bind(t, s, c.dialler).Connect(ctx, c.address)
			dials.Note(ctx, c.address, peer, err)
			found := process.CheckFailures(review(t, dials, process.Grace))
			assert.Contains(t, found.Cause, fmt.Sprintf("(%s): %s: ", c.cause, c.address))
			assert.NotContains(t, process.WithoutAddresses(found).Error(), c.address)
		}
		return done
	}), done)
}

func TestOnlyAConfiguredPeerWithoutAnyWorkingAddressFails(t *testing.T) {
	dials := process.NewDials("self", []string{"/a/self", "/a/peer", "/b/peer"}, time.Hour)
	dials.Note(t.Context(), "/b/peer", "peer", nil)
	dials.Note(t.Context(), "", "stranger", errors.New("another cluster"))
	require.Empty(t, review(t, dials, 0, "peer"))
	for range 3 {
		dials.Note(t.Context(), "", "peer", errors.New("another cluster"))
		require.Len(t, review(t, dials, 0, "peer"), 2, "it is connected, but of no use")
	}
	require.Empty(t, review(t, dials, time.Hour, "peer"))
}

func TestPartitionIsNotCalledABan(t *testing.T) {
	for _, c := range []struct {
		cause  string
		detail error
		banned bool
	}{
		{cause: "cut off by this node"},
		{cause: "banned by this node", banned: true},
		{cause: "banned by this node", detail: errors.New("gater disallows connection to peer")},
	} {
		dials := process.NewDials("self", []string{"/a/peer"}, 0)
		dials.Note(t.Context(), "/a/peer", "", &libp2p.DialError{Addr: "/a/peer", Kind: libp2p.ErrRefused, Err: c.detail})
		failures, err := stm.Query(t.Context(), func(tx *stm.Tx) []process.Failure {
			current, _ := dials.Review(tx, 0, nil, func(*stm.Tx, p2p.PeerID) bool { return c.banned })
			return current
		})
		require.NoError(t, err)
		require.Contains(t, process.CheckFailures(failures).Cause, "("+c.cause+")")
	}
}

// A container engine gives a stopped peer's IP address to the next node that starts.
func TestWrongPeerMayOnlyBeStopped(t *testing.T) {
	found := process.CheckFailures([]process.Failure{{Address: "/dns4/node1/tcp/7600", Err: libp2p.ErrWrongPeer}})
	require.Regexp(t, "^start the peer.*otherwise correct the peer ID", found.Remedy)
}
