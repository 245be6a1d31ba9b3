package node

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/account"
	"github.com/synodkit/synod/p2p/blockfetch"
	"github.com/synodkit/synod/p2p/chainsync"
	"github.com/synodkit/synod/p2p/handshake"
	"github.com/synodkit/synod/p2p/keepalive"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/p2p/peersharing"
	"github.com/synodkit/synod/p2p/statesync"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/p2p/txsubmission"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// Protocols are the full identifiers of what a node serves: what its network must accept. order is that of its Config.
func Protocols(order Order) []string {
	if order == nil {
		return new(Engine).Protocols()
	}
	return EngineOf(order).Protocols()
}

// Protocols is [Protocols] for a node with this engine.
func (e *Engine) Protocols() []string {
	var out []string
	for _, x := range e.Sessions {
		out = append(out, x.Protocol.ID())
	}
	for _, p := range []*table.Protocol{
		handshake.Protocol(), chainsync.Protocol(), blockfetch.Protocol(), txsubmission.Protocol(), keepalive.Protocol(), statesync.Protocol(), peersharing.Protocol(),
		memberProtocol().Protocol(), validatorProtocol().Protocol(), clockProtocol().Protocol(), certificateProtocol().Protocol(),
		txsubmission.ProtocolV2(),
	} {
		out = append(out, p.ID())
	}
	return out
}

// side runs one side of a protocol until the session ends.
type side = func(ctx context.Context, c p2p.Conn) error

// session is a side with its stream, ready to run. All is made ready before that: what a task has once had on its stack stays there, as room, for as long as the session waits.
type session func(ctx context.Context) error

// session enters a stream among the open ones, accounts it to its peer, and has violations reported.
func (n *Node[S, X]) session(ctx context.Context, key peers.Key, stream p2p.Stream, run side) session {
	leave := n.sessions.Enter(ctx, key, stream)
	accounted, end := n.accounts.Open(ctx, stream, account.Usage{Peer: key.Peer, Protocol: key.Protocol, Ours: key.Role == table.Initiator})
	c, over := p2p.Conn{Peer: key.Peer, Stream: accounted, Report: n.report}, func() { end(); leave() }
	return func(ctx context.Context) error {
		defer over()
		return run(ctx, c)
	}
}

// ping measures the way to a peer, and tells whether it lives.
func (n *Node[S, X]) ping(ctx context.Context, peer p2p.PeerID, rtt *keepalive.RTT) error {
	return n.initiate(ctx, peer, keepalive.Protocol(), func(ctx context.Context, c p2p.Conn) error {
		return keepalive.Ping(ctx, c, keepalive.Config{RTT: rtt, Tracer: n.cfg.Trace.Ping})
	})
}

// startSessions starts the sessions that follow a peer. When one ends, all do: none of them ever returns nil.
func (n *Node[S, X]) startSessions(ctx context.Context, s *registry.Scope, peer p2p.PeerID, version uint16) {
	start := func(proto *table.Protocol, run side) {
		s.Go(proto.Name, func(ctx context.Context) error {
			return n.explainUnspoken(peer, proto, n.initiate(ctx, peer, proto, run))
		})
	}
	_, member := n.members.peers.Load(ctx)[peer]
	for _, x := range n.cfg.Engine.Sessions {
		spoken := version >= x.Since && (x.Before == 0 || version < x.Before)
		switch wanted := spoken && x.Start != nil && (!x.MembersOnly || member || version < versionMembers); {
		case wanted && x.Optional && version >= VersionHost:
			s.Go(x.Protocol.Name, func(ctx context.Context) error { return n.keepOpening(ctx, peer, x) })
		case wanted:
			start(x.Protocol, x.Start)
		}
	}
	if n.forks != nil {
		start(chainsync.Protocol(), n.followChain)
		start(blockfetch.Protocol(), n.bodies.Fetch)
	}
}

// checkFrom judges the headers that a peer tells of before they enter its candidate.
func (n *Node[S, X]) checkFrom(peer p2p.PeerID) func(context.Context, *chain.Header) error {
	return func(ctx context.Context, h *chain.Header) error {
		if err := n.checkSigned(ctx, peer, h); err != nil {
			return err
		}
		return n.noteHeader(ctx, peer, h)
	}
}

// noteHeader keeps evidence if the author of a checked header has signed another. The peer earns
// credit by being the first to tell of a height.
func (n *Node[S, X]) noteHeader(ctx context.Context, peer p2p.PeerID, h *chain.Header) error {
	if err := n.witnessed(ctx, n.evidence.see(ctx, h, n.forks.Author(h))); err != nil {
		return blameless{err} // our store has failed
	}
	first, err := stm.Atomically(ctx, func(tx *stm.Tx) (bool, error) {
		if err := n.chain.Invalid(tx, h.Hash()); err != nil || h.BlockNo() <= n.highest.Get(tx) {
			return false, p2p.Unproven(err) // its ledger may be newer
		}
		n.highest.Set(tx, h.BlockNo())
		return true, nil
	})
	if first {
		n.cfg.Peers.Credit(ctx, peer, 1)
	}
	return err
}

// newTxs is what brings transactions, shared by the sessions with all peers: none is fetched from two at a time.
func (n *Node[S, X]) newTxs() (*txsubmission.Client, error) {
	return txsubmission.NewClient(txsubmission.Config{
		Sink:       func(peer p2p.PeerID) txsubmission.Sink { return peerSink[S, X]{n.pool.Lane(string(peer)), n, peer} },
		TxBytesMax: n.cfg.Mempool.TxBytesMax,
		Full:       func(err error) bool { return errors.Is(err, mempool.ErrFull) },
		Blame:      forgedTransaction,
	})
}

// newBodies is what brings bodies, shared by the sessions with all peers: one decision sees all of them.
func (n *Node[S, X]) newBodies() (*blockfetch.Client, error) {
	cfg := blockfetch.Config{
		Selection:  n.fragment,
		Candidates: n.offered,
		Better:     n.chain.Better,
		Has:        n.chain.Has,
		Invalid:    n.chain.Invalid,
		Deliver:    n.deliver,
		RTT:        n.RTT,
		Score:      n.cfg.Peers.Score,
	}
	if n.forks != nil {
		cfg.CompareHeaders = n.forks.Compare
	}
	return blockfetch.NewClient(cfg)
}

// offered are the chains of the peers that are followed.
func (n *Node[S, X]) offered(tx *stm.Tx) iter.Seq2[p2p.PeerID, chain.Fragment] {
	return func(yield func(p2p.PeerID, chain.Fragment) bool) {
		all := n.allCandidates(tx)
		if n.forks != nil && n.forks.Limit != nil {
			all = n.forks.Limit(tx, n.fragment(tx), all)
		}
		for _, c := range all {
			if headers, ok := n.withinFinality(tx, c.Headers); ok && !yield(c.Peer, headers) {
				return
			}
		}
	}
}

// deliver hands a block to chain selection and returns once that knows it. That the block is invalid is for the fetch's next decision to see.
func (n *Node[S, X]) deliver(ctx context.Context, b chain.Block) error {
	added, err := n.chain.AddBlock(ctx, b)
	if errors.Is(err, chainsel.ErrInvalid) {
		return nil
	}
	if err != nil {
		return err
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		_, done := added.Result(tx)
		tx.Check(done || added.Stored(tx))
		return nil
	})
}

func (n *Node[S, X]) fragment(tx *stm.Tx) chain.Fragment { return n.chain.Selection(tx).Fragment }

// responders are our sides of what peers open, by identifier. The handshake is apart. A node that joins has none yet.
func (n *Node[S, X]) responders() map[string]side {
	if n.chain == nil {
		return nil
	}
	all := map[string]side{
		keepalive.Protocol().ID():             keepalive.Answer,
		peersharing.Protocol().ID():           n.share,
		txsubmission.Protocol().ID():          n.serveTxs(txsubmission.ServeRepeating),
		txsubmission.ProtocolV2().ID():        n.serveTxs(txsubmission.ServeV2),
		memberProtocol().Protocol().ID():      n.members.serve,
		validatorProtocol().Protocol().ID():   n.members.serveValidator,
		clockProtocol().Protocol().ID():       serveClock,
		certificateProtocol().Protocol().ID(): n.serveCertificates,
	}
	for _, x := range n.cfg.Engine.Sessions {
		all[x.Protocol.ID()] = x.Serve
	}
	all[statesync.Protocol().ID()] = func(ctx context.Context, c p2p.Conn) error { return statesync.Serve(ctx, c, n.chain) }
	if n.forks == nil {
		all[chainsync.Protocol().ID()] = n.refuseChainSync
		return all
	}
	all[chainsync.Protocol().ID()] = n.serveChain
	all[blockfetch.Protocol().ID()] = func(ctx context.Context, c p2p.Conn) error { return blockfetch.Serve(ctx, c, n.chain) }
	return all
}

func (n *Node[S, X]) serveTxs(serve func(context.Context, p2p.Conn, txsubmission.Source) error) side {
	return func(ctx context.Context, c p2p.Conn) error {
		lane, err := stm.Query(ctx, n.pool.Lane(string(c.Peer)).Anew)
		if err != nil {
			c.Stream.Reset(p2p.CodeShutdown)
			return err
		}
		return serve(ctx, c, lane)
	}
}

func (n *Node[S, X]) pullTxs(ctx context.Context, peer p2p.PeerID, version uint16) error {
	if version < versionTxWindow {
		return n.initiate(ctx, peer, txsubmission.Protocol(), n.txs.Pull)
	}
	return n.initiate(ctx, peer, txsubmission.ProtocolV2(), n.txs.PullV2)
}

func (n *Node[S, X]) serveChain(ctx context.Context, c p2p.Conn) error {
	f, err := n.chain.NewFollower(ctx)
	if err != nil {
		c.Stream.Reset(p2p.CodeShutdown)
		return err
	}
	defer f.Close(ctx)
	if n.cfg.Retain == 0 {
		return chainsync.Serve(ctx, c, f)
	}
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		err := s.Daemon(ctx, "pruned", func(ctx context.Context, ready func()) error {
			ready()
			return stm.Do(ctx, func(tx *stm.Tx) error {
				tx.Check(f.Pruned(tx))
				return fmt.Errorf("%w: the peer's position is pruned", chainsel.ErrNotFound)
			})
		})
		if err != nil {
			return err
		}
		return chainsync.Serve(ctx, c, f)
	})
}
