package host_test

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/smartbft"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// served is a network of replicas that are named by letters. a, b, c and d found the cluster.
type served struct {
	*testing.T
	ctx      context.Context
	scope    *registry.Scope
	net      *simnet.Net
	protocol host.Protocol
	app      seating
}

// seating decides two blocks a second, and may change the members at height 3.
type seating struct{ next []consensus.Member }

func (seating) Prepare(ctx context.Context, _ uint64, _ int) ([]byte, error) {
	return []byte("private"), env.Sleep(ctx, 500*time.Millisecond)
}

func (seating) Validate(context.Context, uint64, []byte) error { return nil }

func (a seating) Apply(_ context.Context, d consensus.Decided) (out consensus.Outcome, _ error) {
	if d.Height == 3 {
		out.Members = a.next
	}
	return out, nil
}

func (seating) Snapshot(context.Context) (consensus.Snapshot, error) {
	return consensus.Snapshot{}, nil
}

func (seating) Restore(context.Context, consensus.Snapshot) error { return nil }

func keyNamed(name rune) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(bytes.Repeat([]byte{byte(name)}, ed25519.SeedSize))
}

// verifyEd25519 checks the signatures of members whose IDs are their public keys.
func verifyEd25519(claims []consensus.Claim) (bad []int) {
	for i, c := range claims {
		if len(c.Author) != ed25519.PublicKeySize || !ed25519.Verify([]byte(c.Author), c.Content, c.Signature) {
			bad = append(bad, i)
		}
	}
	return bad
}

func seats(names string) (members []consensus.Member) {
	for _, name := range names {
		members = append(members, consensus.Member{ID: consensus.ID(keyNamed(name).Public().(ed25519.PublicKey)), Weight: 1})
	}
	return members
}

func runServed(t *testing.T, script func(*served)) {
	for _, p := range []host.Protocol{tendermint.Protocol(), smartbft.Protocol()} {
		report := sim.Run(1, func(ctx context.Context) error {
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				defer s.Stop()
				script(&served{t, ctx, s, simnet.New(simnet.Config{Latency: 10 * time.Millisecond}), p, seating{}})
				return nil
			})
		}, sim.StepsMax(50_000_000))
		require.NoError(t, report.Err)
	}
}

func (c *served) replica(name rune, founders string) *host.Replica {
	r, err := c.protocol.New(host.Config{
		Cluster: chain.HashOf([]byte(founders)), Members: seats(founders), Self: seats(string(name))[0].ID, App: c.app, Store: store.NewMemory(),
		Sign: func(content []byte) []byte { return ed25519.Sign(keyNamed(name), content) }, Verify: verifyEd25519,
		SignCoversCluster: true, // no test here passes a decision to another cluster
	})
	require.NoError(c, err)
	c.scope.Go("replica", r.Run)
	return r
}

// serve runs replicas at the address name, and dials each letter of dial.
func (c *served) serve(name rune, dial string, replicas ...*host.Replica) {
	endpoint, err := c.net.Join(c.ctx, p2p.PeerID(name), simnet.NodeConfig{})
	require.NoError(c, err)
	var addresses []string
	for _, other := range dial {
		addresses = append(addresses, string(other))
	}
	c.scope.Go("sessions", func(ctx context.Context) error { return host.Serve(ctx, endpoint, addresses, replicas...) })
}

func (c *served) start(name rune, dial string) *host.Replica {
	r := c.replica(name, "abcd")
	c.serve(name, dial, r)
	return r
}

func (c *served) pass(d time.Duration) { require.NoError(c, env.Sleep(c.ctx, d)) }

func (c *served) status(r *host.Replica) host.Status {
	s, err := stm.Query(c.ctx, r.Status)
	require.NoError(c, err)
	return s
}

func TestServeKeepsStrangersOutAndTellsThemWhy(t *testing.T) {
	runServed(t, func(c *served) {
		c.start('a', "f")
		for _, name := range "bcd" {
			c.start(name, "abcd")
		}
		stranger, follower, indirect := c.start('x', "abcdy"), c.start('f', "abcdg"), c.start('g', "abcd")
		c.start('y', "abcdx")
		c.pass(5 * time.Second)
		require.Zero(c, c.status(stranger).Height)
		require.Contains(c, c.status(stranger).Explain(nil), "a refuses it as no member; add this replica's address to the dial")
		for _, r := range []*host.Replica{follower, indirect} {
			require.Positive(c, c.status(r).Height)
			require.NotContains(c, c.status(r).Waiting, "refuses")
		}
	})
}

func TestFollowerOfAStalledClusterBlamesNoRefusal(t *testing.T) {
	runServed(t, func(c *served) {
		c.start('a', "bf")
		c.start('b', "a")
		follower := c.start('f', "ab")
		c.pass(10 * time.Second)
		require.NotContains(c, c.status(follower).Waiting, "refuses")
	})
}

func TestServeKeepsOutTheMembersOfItsOtherCluster(t *testing.T) {
	runServed(t, func(c *served) {
		own, shared := c.replica('a', "a"), c.replica('a', "ax")
		c.serve('a', "", own, shared)
		stranger := c.replica('x', "a")
		c.serve('x', "a", stranger, c.replica('x', "ax"))
		c.pass(5 * time.Second)
		require.Positive(c, c.status(own).Height)
		require.Positive(c, c.status(shared).Height)
		require.Zero(c, c.status(stranger).Height)
	})
}

func TestServeFollowsTheSeats(t *testing.T) {
	runServed(t, func(c *served) {
		c.app.next = seats("abce")
		a := c.start('a', "")
		c.start('b', "a")
		c.start('c', "ab")
		removed, added := c.start('d', "abc"), c.start('e', "abc") // nobody dials either
		c.pass(15 * time.Second)
		require.InDelta(c, c.status(a).Height, c.status(added).Height, 1)
		require.NotContains(c, c.status(added).Waiting, "refuses")
		require.Less(c, c.status(removed).Height, uint64(5))
		require.Greater(c, c.status(a).Height, uint64(8))
		require.Contains(c, c.status(removed).Waiting, "refuses")
	})
}

func TestLateMemberLearnsFromMembersThatItTakesForStrangers(t *testing.T) {
	runServed(t, func(c *served) {
		c.app.next = seats("aefg")
		for _, name := range "bcd" {
			c.start(name, "bcd")
		}
		for _, name := range "efg" {
			c.start(name, "abcdefg")
		}
		c.pass(15 * time.Second)
		late := c.start('a', "")
		c.pass(10 * time.Second)
		require.Greater(c, c.status(late).Height, uint64(5))
	})
}
