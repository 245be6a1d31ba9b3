package relay

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/blockfetch"
	"github.com/synodkit/synod/p2p/chainsync"
	"github.com/synodkit/synod/p2p/keepalive"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// Blocks returns the sessions that serve a chain and fetch better ones into it: chainsync, blockfetch,
// and keepalive, which notices a dead peer between blocks. It starts their scheduler as a daemon of s.
func Blocks[S any](s *registry.Scope, c *chainsel.Chain[S]) []mesh.Session {
	return blockSessions(s, c, func(tx *stm.Tx) chain.Fragment { return c.Selection(tx).Fragment })
}

// anyChain is a *chainsel.Chain with any type of state.
type anyChain interface {
	K() int
	CheckHeader(*chain.Header) error
	BetterChain(a, b chain.Fragment) bool
	Has(*stm.Tx, chain.Hash) bool
	Invalid(*stm.Tx, chain.Hash) error
	AddBlock(context.Context, chain.Block) (*chainsel.Added, error)
	NewFollower(context.Context) (*chainsel.Follower, error)
	Range(ctx context.Context, from, to chain.Point) iter.Seq2[chain.Block, error]
}

type blocks struct {
	chain      anyChain
	selection  func(*stm.Tx) chain.Fragment
	candidates *chainsync.Candidates
	essential  *stm.Var[[]p2p.PeerID] // the followed peers that were essential at their last header
}

func blockSessions(s *registry.Scope, c anyChain, selection func(*stm.Tx) chain.Fragment) []mesh.Session {
	b := blocks{c, selection, chainsync.NewCandidates(), stm.NewVar[[]p2p.PeerID](nil).Label("relay.essential")}
	bodies, err := blockfetch.NewClient(blockfetch.Config{
		Selection:   selection,
		Candidates:  b.offered,
		BetterChain: c.BetterChain,
		Has:         c.Has,
		Invalid:     c.Invalid,
		Deliver:     b.deliver,
		Essential:   b.isEssential,
	})
	if err != nil {
		panic(err) // every required field is set above
	}
	registry.Supervise(s, "blockfetch", registry.Restart{}, bodies.Run)
	return []mesh.Session{
		{Protocol: chainsync.Protocol(), Start: b.followHeaders, Serve: b.serveHeaders},
		{Protocol: blockfetch.Protocol(), Start: bodies.Fetch, Serve: b.serveBodies},
		{Protocol: keepalive.Protocol(), Start: ping, Serve: keepalive.Answer},
	}
}

func (b blocks) followHeaders(ctx context.Context, c p2p.Conn) error {
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		err := s.Daemon(ctx, "lookahead", func(ctx context.Context, ready func()) error {
			ready()
			return b.watchLookahead(ctx, c.Peer)
		})
		if err != nil {
			return err
		}
		return b.follow(ctx, c)
	})
}

func (b blocks) follow(ctx context.Context, c p2p.Conn) error {
	ctx, cancel := env.WithCancel(ctx)
	defer cancel()
	defer b.setEssential(ctx, c.Peer, false)
	var deepFork error
	err := chainsync.Follow(ctx, c, chainsync.ClientConfig{
		Candidates: b.candidates,
		Selection:  b.selection,
		K:          b.chain.K(),
		Ahead:      b.lookahead(),
		Check: func(ctx context.Context, h *chain.Header) error {
			b.setEssential(ctx, c.Peer, c.IsTrusted(ctx)) // it may have changed since the session began
			return b.chain.CheckHeader(h)
		},
		DeepFork: func(_ context.Context, fork *chainsync.DeepForkError) {
			deepFork = fork
			cancel()
		},
	})
	if deepFork != nil {
		return deepFork
	}
	return err
}

func (b blocks) isEssential(tx *stm.Tx, peer p2p.PeerID) bool {
	return slices.Contains(b.essential.Get(tx), peer)
}

func (b blocks) setEssential(ctx context.Context, peer p2p.PeerID, essential bool) {
	_ = stm.Do(env.WithoutCancel(ctx), func(tx *stm.Tx) error { // it does not wait
		peers := b.essential.Get(tx)
		switch i := slices.Index(peers, peer); {
		case essential && i < 0:
			b.essential.Set(tx, append(slices.Clip(peers), peer))
		case !essential && i >= 0:
			b.essential.Set(tx, slices.Delete(slices.Clone(peers), i, i+1))
		}
		return nil
	})
}

// serveHeaders ends the session once the peer's position is pruned. The peer would otherwise wait for
// a next header that never comes, even after it has got the missing blocks elsewhere.
func (b blocks) serveHeaders(ctx context.Context, c p2p.Conn) error {
	follower, err := b.chain.NewFollower(ctx)
	if err != nil {
		return err
	}
	defer follower.Close(ctx)
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		err := s.Daemon(ctx, "pruned", func(ctx context.Context, ready func()) error {
			ready()
			return stm.Do(ctx, func(tx *stm.Tx) error {
				tx.Check(follower.Pruned(tx))
				return fmt.Errorf("%w: the peer's position is pruned", chainsel.ErrNotFound)
			})
		})
		if err != nil {
			return err
		}
		return chainsync.Serve(ctx, c, follower)
	})
}

func (b blocks) serveBodies(ctx context.Context, c p2p.Conn) error {
	return blockfetch.Serve(ctx, c, b.chain)
}

// offered returns the chains of the peers.
func (b blocks) offered(tx *stm.Tx) iter.Seq2[p2p.PeerID, chain.Fragment] {
	return func(yield func(p2p.PeerID, chain.Fragment) bool) {
		for _, c := range b.candidates.All(tx) {
			if !yield(c.Peer(), c.Fragment(tx)) {
				return
			}
		}
	}
}

// deliver returns once the chain has taken the block from its queue, so one peer cannot fill that.
func (b blocks) deliver(ctx context.Context, block chain.Block) error {
	added, err := b.chain.AddBlock(ctx, block)
	if errors.Is(err, chainsel.ErrInvalid) {
		return nil // the fetcher's next decision blames the peer
	}
	if err != nil {
		return err
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		_, decided := added.Result(tx)
		tx.Check(decided || added.Stored(tx))
		return nil
	})
}

func ping(ctx context.Context, c p2p.Conn) error { return keepalive.Ping(ctx, c, keepalive.Config{}) }
