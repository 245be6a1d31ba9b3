package host_test

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/keyring"
	"github.com/synodkit/synod/consensus/smartbft"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// boundConfig is that of a, b, c or d, whose signatures cover the cluster.
func boundConfig(name rune) host.Config {
	domain := sign.Domain{Kind: "vote", Version: 1, Genesis: chain.Hash{1}}
	key := sign.KeyFromSeed([32]byte(keyNamed(name).Seed()))
	return host.Config{
		Cluster: domain.Genesis, Members: seats("abcd"), Self: seats(string(name))[0].ID, App: seating{}, Store: store.NewMemory(),
		Sign: func(content []byte) []byte { return domain.Sign(key, content) }, Verify: keyring.Verifier(domain, nil), SignCoversCluster: true,
	}
}

// meshed runs a replica, and gives its sessions to a mesh. edit may change them.
func (c *served) meshed(name rune, config host.Config, edit func(*mesh.Session)) *host.Replica {
	r, err := c.protocol.New(config)
	require.NoError(c, err)
	endpoint, err := c.net.Join(c.ctx, p2p.PeerID(name), simnet.NodeConfig{})
	require.NoError(c, err)
	sessions := r.Sessions()
	for i := range sessions {
		if edit != nil {
			edit(&sessions[i])
		}
	}
	c.scope.Go("replica", r.Run)
	c.scope.Go("mesh", func(ctx context.Context) error {
		return mesh.Run(ctx, mesh.Config{Network: endpoint, Sessions: sessions, Dial: []string{"a", "b", "c", "d"}})
	})
	return r
}

func TestOnlyTendermintNeedsTheStatementThatSignCoversTheCluster(t *testing.T) {
	unstated := boundConfig('a')
	unstated.SignCoversCluster = false
	follower, unnamed := unstated, unstated
	follower.Sign, unnamed.Cluster = nil, chain.Hash{}
	for _, c := range []host.Config{unstated, follower} {
		_, err := tendermint.Protocol().New(c)
		require.ErrorIs(t, err, host.ErrConfig)
		require.ErrorContains(t, err, "SignCoversCluster")
		_, err = smartbft.Protocol().New(c)
		require.NoError(t, err)
	}
	_, err := tendermint.Protocol().New(unnamed)
	require.NoError(t, err)
}

func TestSessionsTakeThePeerIDFromTheirMeshOnceTheSignerAnswers(t *testing.T) {
	runServed(t, func(c *served) {
		c.meshed('a', boundConfig('a'), nil)
		b := c.meshed('b', boundConfig('b'), nil)
		config, answers := boundConfig('c'), stm.NewVar(false)
		config.Signer = func(ctx context.Context, content []byte) ([]byte, error) {
			if !answers.Load(ctx) {
				return nil, errors.New("the signer is down")
			}
			return config.Sign(content), nil
		}
		c.meshed('c', config, nil)
		c.pass(3 * time.Second)
		answers.Store(c.ctx, true)
		c.pass(30 * time.Second)
		require.Positive(c, c.status(b).Height)
		require.True(c, stm.Peek(c.ctx, func(tx *stm.Tx) bool { return b.Reachable(tx, config.Self) }))
	})
}

func TestStatusNamesAMissingPeerID(t *testing.T) {
	type side = func(context.Context, p2p.Conn) error
	withoutSelf := func(run side) side {
		return func(ctx context.Context, conn p2p.Conn) error {
			conn.Self = ""
			return run(ctx, conn)
		}
	}
	runServed(t, func(c *served) {
		c.meshed('a', boundConfig('a'), nil)
		c.meshed('b', boundConfig('b'), nil)
		r := c.meshed('c', boundConfig('c'), func(s *mesh.Session) { s.Start, s.Serve = withoutSelf(s.Start), withoutSelf(s.Serve) })
		c.pass(3 * time.Second)
		require.Contains(c, c.status(r).Explain(nil), "SetPeerID")
		require.NoError(c, r.SetPeerID(c.ctx, "c"))
		c.pass(30 * time.Second)
		require.NotContains(c, c.status(r).Explain(nil), "SetPeerID")
		require.Positive(c, c.status(r).Height)
	})
}

// pruning is an Archive with the payloads of its last 12 heights. While failing is set, it cannot be read.
type pruning struct {
	seating
	height  stm.Var[uint64]
	failing stm.Var[bool]
}

func (a *pruning) Apply(ctx context.Context, d consensus.Decided) (consensus.Outcome, error) {
	a.height.Store(ctx, d.Height)
	return consensus.Outcome{}, nil
}

func (a *pruning) Payload(ctx context.Context, height uint64) ([]byte, error) {
	switch {
	case a.failing.Load(ctx):
		return nil, io.ErrNoProgress
	case height+12 <= a.height.Load(ctx):
		return nil, nil
	}
	return []byte("private"), nil
}

func (*pruning) OpenSnapshot(context.Context) (host.SnapshotView, error) {
	return host.SnapshotBytes("state"), nil
}

func (a *pruning) RestoreSnapshot(ctx context.Context, height uint64, _ io.Reader) error {
	a.height.Store(ctx, height)
	return nil
}

func TestLateMemberFetchesASnapshotIfTheArchivesHavePruned(t *testing.T) {
	runServed(t, func(c *served) {
		start := func(name rune, app *pruning) *host.Replica {
			config := boundConfig(name)
			config.App, config.SnapshotEvery = app, 4
			return c.meshed(name, config, nil)
		}
		app := new(pruning)
		a := start('a', app)
		start('b', new(pruning))
		start('c', new(pruning))
		c.pass(30 * time.Second)
		first := func(tx *stm.Tx) uint64 {
			first, _ := a.Heights(tx)
			return first
		}

		app.failing.Store(c.ctx, true)
		_, err := a.Decision(c.ctx, 2)
		require.ErrorIs(c, err, io.ErrNoProgress)
		require.EqualValues(c, 1, stm.Peek(c.ctx, first), "an error says nothing about the payload")
		app.failing.Store(c.ctx, false)

		missed := c.status(a).Height
		require.Greater(c, missed, uint64(16))
		late := start('d', new(pruning))
		c.pass(20 * time.Second)
		require.Greater(c, c.status(late).Height, missed)
		require.Greater(c, stm.Peek(c.ctx, first), uint64(1))
	})
}
