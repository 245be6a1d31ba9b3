package embedded_test

import (
	"context"
	"crypto/ed25519"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/embedded"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

type (
	coinConfig = node.Config[coin.State, coin.Transfer]
	coinNode   = node.Node[coin.State, coin.Transfer]
)

func hostWithSeed(seed byte) libp2p.HostConfig {
	return libp2p.HostConfig{Key: ed25519.NewKeyFromSeed(append(make([]byte, ed25519.SeedSize-1), seed))}
}

// listeningLog keeps the addresses that Start logs.
type listeningLog struct {
	slog.Handler
	addresses []string
}

func (*listeningLog) Enabled(context.Context, slog.Level) bool { return true }

func (l *listeningLog) Handle(_ context.Context, r slog.Record) error {
	if r.Message == "listening" {
		r.Attrs(func(a slog.Attr) bool {
			l.addresses, _ = a.Value.Any().([]string)
			return false
		})
	}
	return nil
}

// startWith completes base with the coin and Tendermint, and starts a node.
func startWith(ctx context.Context, s *registry.Scope, c embedded.Config, g chain.Genesis, key sign.PrivateKey, base coinConfig) (*coinNode, error) {
	return embedded.Start(ctx, s, c, func(st store.Store) (_ coinConfig, err error) {
		base.Genesis, base.K = g, 10
		if base.Ledger, base.Initial, err = coin.NewLedger(g); err != nil {
			return base, err
		}
		base.Engine, err = hosted.New(tendermint.Protocol(), hosted.Config{Genesis: g, Key: key, Store: st})
		return base, err
	})
}

// startInMemory also returns the addresses of the node's host.
func startInMemory(ctx context.Context, s *registry.Scope, host libp2p.HostConfig, g chain.Genesis, key sign.PrivateKey, base coinConfig,
) (*coinNode, []string, error) {
	log := &listeningLog{Handler: slog.DiscardHandler}
	n, err := startWith(ctx, s, embedded.Config{Store: store.NewMemory(), Host: host, Logger: slog.New(log)}, g, key, base)
	return n, log.addresses, err
}

// onLoopback runs a script, whose waits end with an error if they take too long.
func onLoopback(t *testing.T, script func(context.Context, *registry.Scope)) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	require.ErrorIs(t, registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		script(ctx, s)
		return errDone
	}), errDone)
}

func TestNodeNeedsNoListOfProtocolsAndKeepsItsGuardsBehindAWrapper(t *testing.T) {
	g, key := soleValidator()
	onLoopback(t, func(ctx context.Context, s *registry.Scope) {
		_, addresses, err := startInMemory(ctx, s, hostWithSeed(1), g, key, coinConfig{})
		require.NoError(t, err)
		transport, err := libp2p.Listen(s, hostWithSeed(2))
		require.NoError(t, err)
		follower, _, err := startInMemory(ctx, s, libp2p.HostConfig{}, g, sign.PrivateKey{}, coinConfig{
			Network: struct{ node.Network }{transport}, Peers: peers.NewLedger(peers.Config{}), Dial: addresses[:1],
		})
		require.NoError(t, err)
		validator, err := stm.Query(ctx, func(tx *stm.Tx) p2p.PeerID {
			connected := transport.Connected(tx)
			tx.Check(len(connected) > 0 && follower.Tip(tx).BlockNo > 0)
			return connected[0]
		})
		require.NoError(t, err)
		require.True(t, transport.Needs(validator))
	})
}

func TestHostRefusesBannedPeersAndThoseOfTheProgram(t *testing.T) {
	g, key := soleValidator()
	onLoopback(t, func(ctx context.Context, s *registry.Scope) {
		visitors := map[string]*libp2p.Network{}
		for i, name := range []string{"banned", "unwanted", "welcome"} {
			visitor, err := libp2p.Listen(s, hostWithSeed(byte(2+i)))
			require.NoError(t, err)
			visitors[name] = visitor
		}
		scores, host := peers.NewLedger(peers.Config{}), hostWithSeed(1)
		scores.Report(ctx, &p2p.Violation{Peer: visitors["banned"].Self(), Kind: p2p.Garbage, Err: errDone})
		host.Refuse = func(peer p2p.PeerID) bool { return peer == visitors["unwanted"].Self() }
		_, addresses, err := startInMemory(ctx, s, host, g, key, coinConfig{Peers: scores})
		require.NoError(t, err)
		for name, visitor := range visitors {
			// A dial can succeed before the other side has refused it, but no stream can.
			peer, err := visitor.Connect(ctx, addresses[0])
			if err == nil {
				_, err = visitor.Open(ctx, peer, "/synod/keepalive/1")
			}
			if name == "welcome" {
				require.NoError(t, err)
				continue
			}
			require.NoError(t, stm.Await(ctx, func(tx *stm.Tx) bool { return len(visitor.Connected(tx)) == 0 }), name)
		}
	})
}

func TestNodeNeedsEitherAHostOrANetwork(t *testing.T) {
	g, key := soleValidator()
	onLoopback(t, func(ctx context.Context, s *registry.Scope) {
		_, _, err := startInMemory(ctx, s, libp2p.HostConfig{}, g, key, coinConfig{})
		require.ErrorContains(t, err, "Config.Host.Key is missing")
		network, err := libp2p.Listen(s, hostWithSeed(2))
		require.NoError(t, err)
		_, _, err = startInMemory(ctx, s, hostWithSeed(1), g, key, coinConfig{Network: network})
		require.ErrorContains(t, err, "set only one of them")
	})
}
