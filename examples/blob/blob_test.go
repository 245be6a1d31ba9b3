package blob

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/account"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/protogen/gen"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestGenerated(t *testing.T) {
	files, err := gen.Files(Protocol(), gen.Config{Package: "blob"})
	require.NoError(t, errors.Join(err, gen.Check(".", files)))
}

const roundTrip = 40 * time.Millisecond

// meter makes the sessions share the node's capacity fairly among peers.
func meter(sessions []mesh.Session) *account.Accounts {
	accounts := account.New(account.Config{})
	for i, session := range sessions {
		if session.Serve != nil {
			sessions[i].Serve = accounts.Meter(session.Protocol.ID())(session.Serve)
		}
	}
	return accounts
}

// fetcher runs Fetch in a new session with the server.
type fetcher func(keys []chain.Hash, take func([]byte)) error

// withServer runs f in a simulation, beside a metered server that has the blobs of get.
func withServer(t *testing.T, get func(chain.Hash) []byte, f func(ctx context.Context, fetch fetcher, accounts *account.Accounts) error) {
	sessions := []mesh.Session{{Protocol: Protocol(), Serve: func(ctx context.Context, c p2p.Conn) error { return Serve(ctx, c, get) }}}
	accounts := meter(sessions)
	run := func(ctx context.Context, s *registry.Scope) error {
		net := simnet.New(simnet.Config{Latency: roundTrip / 2})
		limits := simnet.NodeConfig{Protocols: mesh.Protocols(sessions), StreamsPeerMax: 32}
		server, errServer := net.Join(ctx, "server", limits)
		client, errClient := net.Join(ctx, "client", limits)
		if err := errors.Join(errServer, errClient); err != nil {
			return err
		}
		errServe := s.Daemon(ctx, "serve", func(ctx context.Context, ready func()) error {
			ready()
			return mesh.Run(ctx, mesh.Config{Network: server, Sessions: sessions})
		})
		peer, err := client.Connect(ctx, "server")
		if err := errors.Join(errServe, err); err != nil {
			return err
		}
		return f(ctx, func(keys []chain.Hash, take func([]byte)) error {
			stream, err := client.Open(ctx, peer, Protocol().ID())
			if err != nil {
				return err
			}
			return Fetch(ctx, p2p.Conn{Peer: peer, Stream: stream}, keys, take)
		}, accounts)
	}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error { return registry.Run(ctx, run) }).Err)
}

func TestFetchPipelinesItsRequests(t *testing.T) {
	const requests = 40
	var keys []chain.Hash
	var want, got [][]byte
	has := map[chain.Hash][]byte{}
	for i := range requests * keysMax {
		data := fmt.Append(nil, i)
		keys = append(keys, chain.HashOf(data))
		if i%3 > 0 {
			has[keys[i]] = data
			want = append(want, data)
		}
	}
	var took time.Duration
	var load float64
	withServer(t, func(key chain.Hash) []byte { return has[key] }, func(ctx context.Context, fetch fetcher, accounts *account.Accounts) error {
		began := env.Now(ctx)
		errFetch := fetch(keys, func(data []byte) { got = append(got, data) })
		took = env.Since(ctx, began)
		var err error
		load, err = stm.Query(ctx, func(tx *stm.Tx) float64 { return accounts.Load(tx, "client") })
		return errors.Join(errFetch, err)
	})
	require.Equal(t, want, got)
	require.Less(t, took, requests/4*roundTrip)
	require.Positive(t, load, "the server meters its peer")
}

// The network refuses the 33rd stream if a session is not closed.
func TestEverySessionIsClosed(t *testing.T) {
	largest := make([]byte, blobBytesMax)
	taken := 0
	withServer(t, func(chain.Hash) []byte { return largest }, func(_ context.Context, fetch fetcher, _ *account.Accounts) error {
		for range 40 {
			if err := fetch([]chain.Hash{chain.HashOf(largest)}, func([]byte) { taken++ }); err != nil {
				return err
			}
		}
		return nil
	})
	require.Equal(t, 40, taken)
}

func TestUnaskedBlobIsInvalid(t *testing.T) {
	asked, other := &MsgBlob{Data: []byte("asked")}, &MsgBlob{Data: []byte("other")}
	for _, second := range []*MsgBlob{asked, other} {
		rep := sim.Run(1, func(ctx context.Context) error {
			mine, theirs := p2ptest.Pipe(ctx)
			if _, err := theirs.Write(slices.Concat(p2ptest.FrameOf(asked), p2ptest.FrameOf(second))); err != nil {
				return err
			}
			return Fetch(ctx, p2p.Conn{Stream: mine}, []chain.Hash{chain.HashOf(asked.Data)}, func([]byte) {})
		})
		var v *p2p.Violation
		require.ErrorAs(t, rep.Err, &v)
		require.Equal(t, p2p.Invalid, v.Kind)
	}
}
