package transport

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
)

const eventsMax = 64 // that wait for the gossip task; then sessions stop reading

// event is what a session has the gossip task do.
type event func(ctx context.Context)

// gossip decides what is sent to and fetched from which peer. One task does that for all sessions,
// so a fact or a part wakes only the sessions that have work to do.
type gossip struct {
	*Config
	events    *stm.Var[persist.Seq[event]]
	served    *stm.Var[persist.Trie[chain.Hash, servedParts]]
	learning  *stm.Var[*fetchedDecision]      // for the catch-up task
	near      *stm.Var[map[consensus.ID]bool] // the members that send us their facts themselves
	unmetered stm.Var[map[consensus.ID]bool]  // heavy, for the sessions
	features  features                        // that we subscribe with
	versions  *versionGossip                  // nil without Config.Versions

	// The rest belongs to the gossip task.
	now, wake time.Time // wake is zero if nothing is due
	peers     []*peer
	seen      replicaState
	heavy     map[consensus.ID]bool // of seen.members
	effects   []func(tx *stm.Tx)    // of this turn
	relay     relayState
	plan      planState
	payloads  payloadSet
	catchUp   catchUpState
	found     find

	trustedSpeed, publicSpeed speed
}

// replicaState is what the gossip task has last read from the replica.
type replicaState struct {
	cursor  uint64
	members *consensus.Set
	heights heights
	missing []chain.Hash

	statements chain.Hash // of the list of version statements
}

// peer has the sessions with one peer, each nil while it is not open.
type peer struct {
	id           p2p.PeerID
	source       *source     // its votes
	sink         *sink       // ours
	control      *sink       // our subscription
	subscription *subscriber // its subscription
	fetcher      *fetcher
}

// negotiate lets our votes session use the features of the peer's present subscription. p may be nil.
func (p *peer) negotiate() {
	if p == nil || p.sink == nil {
		return
	}
	if p.sink.features = 0; p.subscription != nil {
		p.sink.features = features(p.subscription.near.salt)
	}
}

func newGossip(c *Config) *gossip {
	understood := featureBundles | featurePlans | featureSubsets
	if c.Mempool != nil {
		understood |= featureRecipes
	}
	return &gossip{
		Config:   c,
		features: understood,
		events:   stm.NewVar(persist.NewSeq[event](0)).Label("transport.events"),
		served:   stm.NewVar(persist.Trie[chain.Hash, servedParts]{}).Label("transport.parts"),
		learning: stm.NewVar[*fetchedDecision](nil).Label("transport.learning"),
		near:     stm.NewVar[map[consensus.ID]bool](nil).Label("transport.near"),
		payloads: payloadSet{byHash: map[chain.Hash]*payload{}},
		catchUp:  catchUpState{fetched: map[uint64]*fetchedDecision{}},

		publicSpeed: speed{slowest: publicPerKiBMax},
	}
}

// post hands an event to the gossip task, once there is room.
func (g *gossip) post(ctx context.Context, e event) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		tx.Check(g.events.Get(tx).Len() < eventsMax)
		g.enqueue(tx, e)
		return nil
	})
}

func (g *gossip) enqueue(tx *stm.Tx, e event) { g.events.Set(tx, g.events.Get(tx).Append(e)) }

// attach keeps a session's state in a field of its peer while run runs. A newer session replaces it.
func attach[T any](ctx context.Context, g *gossip, l *link, field func(*peer) **T, state *T, run func() error) error {
	id := l.Peer()
	err := g.post(ctx, func(context.Context) {
		p := g.peer(id)
		if p == nil {
			p = &peer{id: id}
			g.peers = append(g.peers, p)
		}
		*field(p) = state
		p.negotiate()
		g.reviewSubscription()
	})
	if err != nil {
		return err
	}
	detach := func(context.Context) {
		if p := g.peer(id); p != nil && *field(p) == state {
			*field(p) = nil
			p.negotiate()
			g.peers = slices.DeleteFunc(g.peers, func(p *peer) bool { return *p == peer{id: p.id} })
			g.reviewSubscription()
		}
	}
	defer update(ctx, func(tx *stm.Tx) { g.enqueue(tx, detach) })
	return run()
}

func (g *gossip) peer(id p2p.PeerID) *peer {
	for _, p := range g.peers {
		if p.id == id {
			return p
		}
	}
	return nil
}

// turn is the input of one pass of the gossip task.
type turn struct {
	replicaState
	events persist.Seq[event]
	facts  []Fact
}

func (g *gossip) nextTurn(tx *stm.Tx) (turn, error) {
	t := turn{events: g.events.Get(tx)}
	t.facts, t.cursor = g.Gossip.Feed(tx, g.seen.cursor)
	t.heights.first, t.heights.last = g.Gossip.Heights(tx)
	t.members, t.missing = g.Members(tx), g.Gossip.Missing(tx)
	if g.versions != nil {
		t.statements = g.versions.known.Get(tx).hash
	}
	if t.events.Len() > 0 {
		g.events.Set(tx, persist.NewSeq[event](0))
		return t, nil
	}
	same := len(t.facts) == 0 && t.heights == g.seen.heights && t.members == g.seen.members && slices.Equal(t.missing, g.seen.missing)
	if same && t.statements == g.seen.statements && (g.wake.IsZero() || !env.Reached(tx, g.wake)) {
		return t, stm.ErrRetry
	}
	return t, nil
}

func (g *gossip) run(ctx context.Context) error {
	for ctx.Err() == nil {
		t, err := stm.Atomically(ctx, g.nextTurn)
		if err != nil {
			return err
		}
		before := g.seen
		g.seen, g.now, g.wake = t.replicaState, env.Now(ctx), time.Time{}
		if t.members != before.members {
			g.weighMembers(ctx)
		}
		if !sameIDs(t.members, before.members) {
			g.renumber(t.members)
			g.reviewSubscription()
		}
		if t.statements != before.statements {
			g.plan.outdated = true
		}
		if t.heights.last != before.heights.last {
			g.advanced()
		}
		for _, e := range t.events.All() {
			e(ctx)
		}
		g.trackPayloads(ctx, t.facts)
		g.relayFacts(ctx, t.facts)
		g.expireJobs()
		g.fetchDecisions(ctx)
		g.fetchPayloads(ctx)
		g.announceParts()
		g.announceHeights()
		g.releasePostponed()
		g.subscribe()
		g.noteLagging()
		g.planRelays(ctx)
		g.requestRepair(ctx)
		g.commit(ctx)
		if err := g.deliverPayloads(ctx); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (g *gossip) weighMembers(ctx context.Context) {
	if heavy := heavyMembers(g.seen.members); !maps.Equal(heavy, g.heavy) {
		g.heavy = heavy
		g.unmetered.Store(ctx, heavy)
	}
}

// advanced notes that the replica has decided another height.
func (g *gossip) advanced() {
	g.relay.advanced(g.now)
	g.catchUp.movedAt = g.now
	g.prunePayloads()
}

// reached reports whether an instant has come. If not, there will be a turn then.
func (g *gossip) reached(at time.Time) bool {
	if !g.now.Before(at) {
		return true
	}
	if g.wake.IsZero() || at.Before(g.wake) {
		g.wake = at
	}
	return false
}

// commit makes the turn's output visible to the sessions, in one transaction.
func (g *gossip) commit(ctx context.Context) {
	for _, p := range g.peers {
		for _, s := range [...]*sink{p.sink, p.control} {
			if s != nil && len(s.pending) > 0 {
				records := s.pending
				if s.pending = nil; s.features&featureBundles != 0 {
					records = bundle(records)
				}
				g.effects = append(g.effects, func(tx *stm.Tx) { s.out.put(tx, records...) })
			}
		}
	}
	if len(g.effects) == 0 {
		return
	}
	update(ctx, func(tx *stm.Tx) {
		for _, effect := range g.effects {
			effect(tx)
		}
	})
	g.effects = nil
}
