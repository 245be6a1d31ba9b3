package abci

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/keyring"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/interop/abci/internal/rpc"
	"github.com/synodkit/synod/interop/abci/internal/socket"
	"github.com/synodkit/synod/interop/abci/internal/txpool"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// assemble makes the components of a node, and gives each what it uses. It starts nothing.
func assemble(c Config, g *blocks.Genesis) *Node {
	n := &Node{
		config: c, genesis: g, rules: blocks.NewRules(g, c.Protocol), blocks: blockstore.Store{Store: c.Store}, view: blockstore.NewView(),
		app: new(socket.Client), replica: stm.NewVar[*host.Replica](nil),
	}
	config := &n.config
	dials := process.NewDials(c.Network.Self(), c.Peers, dialSettle)
	n.identity = &storeIdentity{config: config, genesis: g, blocks: n.blocks}
	n.conduct = newConduct(config,
		func(tx *stm.Tx, peer p2p.PeerID) bool { return n.links.router.Essential(tx, peer) },
		func(tx *stm.Tx, peer p2p.PeerID) bool { return n.links.router.Trusted(tx, peer) })
	n.links = newLinks(config, n.conduct, dials)
	n.origins = newOrigins(config, n.identity, n.blocks, n.links)
	n.pool = txpool.New(txpool.Config{Limits: txpool.Limits(c.Mempool), Blocks: n.blocks, View: n.view, App: n.app, ClassOf: n.links.classOf})
	n.txRelay = &txRelay{config: config, conduct: n.conduct, links: n.links, pool: n.pool}
	n.evidence = &evidence{config: config, genesis: g, rules: n.rules, blocks: n.blocks, view: n.view, conduct: n.conduct, links: n.links}
	n.voting = &voting{
		config: config, genesis: g, rules: n.rules, blocks: n.blocks, view: n.view, app: n.app,
		conduct: n.conduct, links: n.links, evidence: n.evidence,
		votes: stm.NewVar(blocks.VoteSet{}).Label("abci.votes"),
	}
	n.syncer = n.newSyncer()
	n.syncServer = &syncServer{
		config: config, rules: n.rules, blocks: n.blocks, view: n.view, app: n.app, replica: n.replica,
		snapshots: newSnapshotPlace(),
	}
	n.executor = &executor{
		config: config, genesis: g, rules: n.rules, blocks: n.blocks, view: n.view, app: n.app,
		identity: n.identity, pool: n.pool, evidence: n.evidence, voting: n.voting, syncer: n.syncer,
	}
	n.monitor = &monitor{
		config: config, genesis: g, view: n.view, replica: n.replica,
		dials: dials, links: n.links, origins: n.origins, voting: n.voting,
		health: health.NewMonitor(),
	}
	n.monitor.health.Report(context.Background(), awaitingApplication())
	n.guard = &storeGuard{config: config, identity: n.identity, view: n.view}
	n.rpcServer = n.newRPCServer()
	return n
}

func (n *Node) newSyncer() *syncer {
	return &syncer{
		config: &n.config, genesis: n.genesis, rules: n.rules, blocks: n.blocks, app: n.app,
		identity: n.identity, origins: n.origins, ask: n.links.askPeer,
		spent: map[p2p.PeerID]time.Duration{},
	}
}

func (n *Node) newRPCServer() *rpc.Server {
	c := &n.config
	protocol, _ := c.Protocol.Describe()
	replica := n.replica
	return rpc.New(rpc.Config{
		Limits: rpc.Limits(c.RPC), CORSOrigins: c.CORSOrigins, Moniker: cmp.Or(c.Moniker, "synod-"+protocol),
		Key: c.Key.Public(), StallTime: c.stallTime(), Network: c.Network,
		Genesis: n.genesis, Blocks: n.blocks, View: n.view, App: n.app, Pool: n.pool,
		Started: func(ctx context.Context) bool { return replica.Load(ctx) != nil },
		Votes:   n.voting.held,
		Accuse:  n.evidence.accuse,
	})
}

func (n *Node) newAdapter(ctx context.Context) *adapter {
	past := env.Now(ctx).Add(-n.config.EmptyInterval)
	return &adapter{
		config: &n.config, genesis: n.genesis, rules: n.rules, blocks: n.blocks, view: n.view, app: n.app, replica: n.replica,
		pool: n.pool, evidence: n.evidence, voting: n.voting, executor: n.executor,
		committedAt: stm.NewVar(past), proposedAt: stm.NewVar(past),
		held: map[proposalID]time.Time{}, contested: stm.NewVar(int64(0)), omissions: stm.NewVar(omissions{}),
	}
}

func (n *Node) newReplica(ctx context.Context, tip blocks.State) (*host.Replica, error) {
	first, err1 := blockstore.Load[blocks.Epoch](n.blocks, blockstore.KeyOf(blockstore.EpochKeys, uint64(0)))
	start, err2 := n.syncer.loadCheckpoint(tip)
	if err := cmp.Or(err1, err2); err != nil {
		return nil, err
	}
	c, a, self := n.config, n.newAdapter(ctx), n.config.Key.Public()
	versions, err := n.config.hostVersions(tip)
	if err != nil {
		return nil, err
	}
	return c.Protocol.New(host.Config{
		Cluster: n.genesis.Hash, Members: first.Validators.Members(), Self: consensus.ID(self[:]), App: a, Store: c.Store,
		Sign: func(content []byte) []byte { return n.rules.Domain("consensus").Sign(c.Key, content) }, Verify: n.rules.VerifyClaims, Keys: keyring.New(c.Key, nil),
		Pace: consensus.Pacemaker{First: c.Timeout, Step: c.Timeout / 2, Max: c.TimeoutMax}, Work: a.work, Empty: -1, SignCoversCluster: true,
		Start: start, VoteFrom: c.VoteFrom, Versions: versions, Limits: hostLimits(), Evidence: n.evidence.keepDoubleVote,
		Keep: cmp.Or(c.Retain, math.MaxInt), SnapshotEvery: c.Retain,
	})
}

// hostLimits admits the largest bodies, without the large queues that the host would derive from them.
func hostLimits() host.Limits {
	return host.Limits{BodyBytes: host.BodyBytesMax, EarlyBytes: 12 << 20, QueueBytes: host.BodyBytesMax + 4<<20}
}
