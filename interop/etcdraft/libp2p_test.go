package etcdraft

import (
	"context"
	"crypto/ed25519"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/p2p/machine"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store"
)

func TestRawNodeCommitsOverLibp2p(t *testing.T) {
	done := errors.New("all have applied")
	err := registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		var networks []*libp2p.Network
		var members []p2p.PeerID
		addresses := map[p2p.PeerID]string{}
		for range 3 {
			_, key, _ := ed25519.GenerateKey(nil)
			h, err := libp2p.NewHost(libp2p.HostConfig{Key: key, Listen: "/ip4/127.0.0.1/tcp/0"})
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, h.Close()) })
			n, err := libp2p.Bind(s, h, libp2p.Config{Protocols: []string{machine.ProtocolID("etcd")}})
			require.NoError(t, err)
			networks, members, addresses[n.Self()] = append(networks, n), append(members, n.Self()), n.Addrs()[0]
		}
		var polls []func() error
		for i, n := range networks {
			st, applied := store.NewMemory(), false
			r, err := restore(ctx, st, members, i, func(e *raftpb.Entry) { applied = applied || string(e.Data) == "command" })
			require.NoError(t, err)
			peers := func(id p2p.PeerID) (string, bool) { return addresses[id], addresses[id] != "" }
			runner, err := machine.New(machine.Config{Name: "etcd", Network: n, Store: st, Peers: peers}, r)
			require.NoError(t, err)
			s.Go("replica", runner.Run)
			polls = append(polls, func() error {
				return runner.Do(ctx, func() error {
					if applied {
						return done
					}
					return r.Propose([]byte("command"))
				})
			})
		}
		limit, cancel := env.WithTimeout(ctx, 2*time.Minute)
		defer cancel()
		for _, poll := range polls {
			for poll() != done {
				require.NoError(t, env.Sleep(limit, 50*time.Millisecond))
			}
		}
		return done
	})
	require.ErrorIs(t, err, done)
}
