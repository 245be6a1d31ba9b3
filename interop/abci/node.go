package abci

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync/atomic"
	"time"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/keyring"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/origin"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/interop/abci/internal/socket"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

// Node connects one ABCI application to a network of others.
type Node struct {
	config    Config
	genesis   genesis
	blocks    blockStore
	pool      *mempool
	router    *host.Router
	conduct   *conduct
	origins   *origins
	health    *health.Monitor
	dials     *process.Dials
	peerView  stm.Var[peerView]
	started   atomic.Bool
	startedAt stm.Var[int64] // as in blockID.Time

	index      *indexer
	websockets *websockets
	answers    answerBudget
	snapshots  snapshotPlace
	unread     unreadAnswers
	asked      askedVotes

	state       *stm.Var[state] // after the last Commit or filler
	executing   stm.Var[int64]  // the last height given to FinalizeBlock, except in a replay
	prunedBelow *stm.Var[int64] // a height
	votes       *stm.Var[voteSet]
	accused     stm.Var[accusations]
	verdicts    *stm.Var[verdicts]      // for the last block
	replica     *stm.Var[*host.Replica] // nil until the application has caught up

	app          *socket.Client // set before replica
	signer       *headerSigner  // set before replica
	reportsEarly *bool          // see finalize; nil until the first block
	appVersion   uint64         // for the first block; set before replica
	datesFrom    uint64         // the decision below which dates are deleted
}

// Status describes a node's last committed block.
type Status struct {
	Height   int64
	Decision uint64 // the height in package host, which also counts fillers
	AppHash  []byte // must not be modified; the chain's only once the next block is committed
	Power    int64  // of this node in the next block
}

// ProtocolIDs returns the protocols that a node's network must accept.
func ProtocolIDs() []string {
	return append(host.ProtocolIDs(), gossipProtocol().Protocol().ID(), syncProtocol().Protocol().ID(), voteProtocol().Protocol().ID(),
		evidenceProtocol().Protocol().ID(), origin.Protocol().ID())
}

// New checks a configuration. It touches neither the store nor the application.
func New(c Config) (*Node, error) {
	if err := c.complete(); err != nil {
		return nil, err
	}
	g, err := parseGenesis(c.Genesis)
	if err != nil {
		return nil, fmt.Errorf("%w: genesis: %w", ErrConfig, err)
	}
	g.hash = g.chainHash(c.GenesisAuthority)
	n := &Node{
		config: c, genesis: g, blocks: blockStore{c.Store}, state: stm.NewVar(state{}).Label("abci.state"),
		prunedBelow: stm.NewVar(int64(0)), replica: stm.NewVar[*host.Replica](nil),
		votes: stm.NewVar(voteSet{}).Label("abci.votes"), verdicts: stm.NewVar[verdicts](nil), health: health.NewMonitor(),
	}
	n.health.Report(context.Background(), awaitingApplication())
	n.pool, n.index, n.websockets = newMempool(n), newIndexer(n), newWebsockets(c.RPC.WebsocketsMax)
	n.answers.reads = gate.NewSemaphore(readsMax)
	n.answers.events = gate.NewSemaphore(eventBytesMax)
	n.conduct = newConduct(&n.config,
		func(tx *stm.Tx, peer p2p.PeerID) bool { return n.router.Essential(tx, peer) },
		func(tx *stm.Tx, peer p2p.PeerID) bool { return n.router.Trusted(tx, peer) })
	n.dials = process.NewDials(c.Network.Self(), c.Peers, dialSettle)
	n.router = n.newRouter()
	n.origins = n.newOrigins()
	n.snapshots = newSnapshotPlace()
	if err := n.checkRequirements(); err != nil {
		return nil, err
	}
	return n, nil
}

// Status returns the zero value until the application has caught up with the store.
func (n *Node) Status(tx *stm.Tx) Status { return n.statusOf(n.state.Get(tx)) }

func (n *Node) statusOf(s state) Status {
	return Status{Height: s.Height, Decision: s.Decision, AppHash: s.AppHash, Power: s.Validators.power(n.config.Key.Public())}
}

// Run runs the node until ctx ends or something fails. It may be called once.
func (n *Node) Run(ctx context.Context) error {
	if n.started.Swap(true) {
		return host.ErrRunning
	}
	defer n.setProgress(ctx, process.Stopped())
	n.startedAt.Store(ctx, env.Now(ctx).UnixNano())
	guard, err := n.openGuard(ctx)
	if err != nil {
		return err
	}
	begun, err := origin.Load(n.config.Store)
	if err != nil {
		return err
	}
	n.origins.restored = begun.HasBlock()
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) (err error) {
		s.Go("machine", n.watchMachine)
		broken := stm.NewVar[error](nil)
		network, address, _ := strings.Cut(n.config.App, "://")
		if n.app, err = socket.Dial(ctx, s, network, address, n.config.Report, func(err error) { set(ctx, broken, err) }); err != nil {
			return err
		}
		s.Go("application", func(ctx context.Context) error {
			return stm.Do(ctx, func(tx *stm.Tx) error { return cmp.Or(broken.Get(tx), stm.ErrRetry) })
		})
		s.Go("router", n.router.Run)
		s.Go("bans", n.conduct.enforce)
		if n.origins.restored {
			s.Go("origins", func(ctx context.Context) error { return mesh.ForEach(ctx, n.config.Network.Connected, n.watchOrigin) })
		}
		n.setProgress(ctx, replaying())
		tip, err := n.handshake(ctx)
		if err != nil {
			return err
		}
		return n.runReplica(ctx, s, guard, tip)
	}, registry.WithName("abci"))
}

// runReplica takes part in consensus once the application is at tip. guard may be nil.
func (n *Node) runReplica(ctx context.Context, s *registry.Scope, guard *process.Guard, tip state) error {
	replica, err := n.newReplica(ctx, tip)
	if err != nil {
		return err
	}
	if n.signer, err = n.openSigner(); err != nil {
		return err
	}
	set(ctx, n.state, tip)
	if err := n.loadAccusations(ctx); err != nil {
		return err
	}
	if guard != nil {
		if err := guard.Start(ctx, s); err != nil {
			return err
		}
	}
	if err := n.recastVote(ctx, tip); err != nil {
		return err
	}
	set(ctx, n.replica, replica)
	admits := func(tx *stm.Tx, peer p2p.PeerID) bool {
		return n.conduct.admits(tx, peer) && n.origins.admits(tx, peer)
	}
	s.Go("sessions", func(ctx context.Context) error { return n.router.ServePeers(ctx, replica, admits) })
	startedAt := tip.Height
	s.Go("index", func(ctx context.Context) error { return n.index.run(ctx, startedAt) })
	s.Go("websockets", n.websockets.run)
	if !n.config.Mempool.NoBroadcast {
		s.Go("gossip", func(ctx context.Context) error { return n.gossip(ctx, n.sendTxs) })
	}
	s.Go("parameters", n.watchParams)
	s.Go("votes", func(ctx context.Context) error { return n.gossip(ctx, n.sendOwnVotes) })
	s.Go("relay", func(ctx context.Context) error { return n.gossip(ctx, n.relayVotes) })
	s.Go("evidence", func(ctx context.Context) error { return n.gossip(ctx, n.sendEvidence) })
	s.Go("progress", func(ctx context.Context) error { return n.watchProgress(ctx, startedAt) })
	if err = replica.Run(ctx); errors.Is(err, host.ErrDiverged) {
		tip = n.state.Load(ctx)
		err = fmt.Errorf("block %d, app hash %X: %w", tip.Height, tip.AppHash, err)
	}
	return err
}

func (n *Node) newAdapter(ctx context.Context) *adapter {
	past := env.Now(ctx).Add(-n.config.EmptyInterval)
	return &adapter{
		Node: n, committedAt: stm.NewVar(past), proposedAt: stm.NewVar(past),
		held: map[proposalID]time.Time{}, contested: stm.NewVar(int64(0)), omissions: stm.NewVar(uint16(0)),
	}
}

func (n *Node) newReplica(ctx context.Context, tip state) (*host.Replica, error) {
	first, err1 := load[epoch](n.blocks, keyOf(epochKeys, uint64(0)))
	start, err2 := n.loadCheckpoint(tip)
	if err := cmp.Or(err1, err2); err != nil {
		return nil, err
	}
	c, a, self := n.config, n.newAdapter(ctx), n.config.Key.Public()
	versions, err := n.hostVersions(tip)
	if err != nil {
		return nil, err
	}
	return c.Protocol.New(host.Config{
		Cluster: n.genesis.hash, Members: first.Validators.members(), Self: consensus.ID(self[:]), App: a, Store: c.Store,
		Sign: func(content []byte) []byte { return n.domain("consensus").Sign(c.Key, content) }, Verify: n.verify, Keys: keyring.New(c.Key, nil),
		Pace: consensus.Pacemaker{First: c.Timeout, Step: c.Timeout / 2}, Work: a.work, Empty: -1,
		Start: start, VoteFrom: c.VoteFrom, Versions: versions, Limits: hostLimits(), Evidence: n.keepDoubleVote,
		Keep: cmp.Or(c.Retain, math.MaxInt), SnapshotEvery: c.Retain,
	})
}

func (n *Node) domain(kind string) sign.Domain {
	return sign.Domain{Kind: "abci " + kind, Version: 1, Genesis: n.genesis.hash}
}

func (n *Node) verify(claims []consensus.Claim) []int {
	var batch sign.Batch
	domain := n.domain("consensus")
	for _, c := range claims {
		key, err := sign.ParsePublicKey([]byte(c.Author))
		if err != nil {
			c.Signature = nil
		}
		batch.Add(domain, key, c.Content, c.Signature)
	}
	if bad, ok := errors.AsType[*sign.BatchError](batch.Verify()); ok {
		return bad.Bad
	}
	return nil
}

// serve runs an inbound session. The peer sees a failure on its side, and tries again.
func (n *Node) serve(ctx context.Context, in p2p.Incoming) {
	switch conn, ready := n.conn(in.Peer, in.Stream), n.replica.Load(ctx) != nil; {
	case in.Protocol == origin.Protocol().ID():
		_ = n.origins.Serve(ctx, conn)
	case !n.origins.await(ctx, in.Peer):
		in.Stream.Reset(p2p.CodeShutdown)
	case ready && in.Protocol == syncProtocol().Protocol().ID():
		_ = n.unread.serve(ctx, conn, n.serveSync)
	case ready && in.Protocol == gossipProtocol().Protocol().ID():
		_ = gossipProtocol().Serve(ctx, conn, func(ctx context.Context, txs [][]byte) (int, error) {
			in.Stream.Watch() // the pool's queue bounds the checks, and waiting there is not the peer's load
			return n.receiveTxs(ctx, in.Peer, txs)
		})
	case ready && in.Protocol == voteProtocol().Protocol().ID():
		_ = voteProtocol().Serve(ctx, conn, func(ctx context.Context, votes []vote) ([]byte, error) { return n.answerVotes(ctx, in.Peer, votes) })
	case ready && in.Protocol == evidenceProtocol().Protocol().ID():
		_ = evidenceProtocol().Serve(ctx, conn, func(ctx context.Context, d doubleHeader) (bool, error) { return n.receiveEvidence(ctx, in.Peer, d) })
	default:
		in.Stream.Reset(p2p.CodeShutdown)
	}
}

func set[T any](ctx context.Context, v *stm.Var[T], value T) {
	_ = stm.Do(env.WithoutCancel(ctx), func(tx *stm.Tx) error { v.Set(tx, value); return nil }) // it never waits, so it cannot fail
}
