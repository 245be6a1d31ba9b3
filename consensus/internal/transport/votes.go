package transport

import (
	"context"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

const (
	receiveBatch = 32 // records that are handed over together

	// What is remembered of a peer's announcements; the oldest make room.
	offersMax       = 256
	offerBytesMax   = 256 << 10
	summaryPause    = 10 * time.Millisecond // bounds the rate at which a peer's summaries are read
	summaryBytesMax = 9*fingerprintsMax + 32
)

// source is a session in which a peer sends votes, and what it has announced there.
type source struct {
	link       *link
	heights    heights
	lagging    bool   // see noteLagging
	aheadOf    uint64 // our next height when aheadSince was set
	aheadSince time.Time
	offers     map[chain.Hash]offer
	order      []chain.Hash // of offers, oldest first
	bytes      int          // of offers
}

// offer is what a peer has said about a payload, perhaps before the replica wants it.
type offer struct {
	have
	inline   []byte
	manifest *manifest // not verified yet
	recipe   *recipe
}

func (o offer) bytes() int {
	size := len(o.inline)
	if o.manifest != nil {
		size += len(o.manifest.signature) + 2*len(o.manifest.hashes)*len(o.root)
	}
	if o.recipe != nil {
		size += len(o.recipe.record)
	}
	return size
}

func (s *source) edit(hash chain.Hash, change func(*offer)) {
	o, known := s.offers[hash]
	if !known {
		s.order = append(s.order, hash)
	}
	s.bytes -= o.bytes()
	change(&o)
	s.offers[hash], s.bytes = o, s.bytes+o.bytes()
	for len(s.order) > offersMax || s.bytes > offerBytesMax {
		s.forget(s.order[0])
	}
}

func (s *source) forget(hash chain.Hash) {
	if o, known := s.offers[hash]; known {
		s.bytes -= o.bytes()
		s.order = slices.DeleteFunc(s.order, func(h chain.Hash) bool { return h == hash })
		delete(s.offers, hash)
	}
}

func (s *source) note(n notice) {
	switch n := n.(type) {
	case heights:
		s.heights = n
	case have:
		s.edit(n.payload, func(o *offer) { o.have = n })
	case inline:
		s.edit(n.hash, func(o *offer) { o.inline = n.data })
	case *recipe:
		s.edit(n.payload, func(o *offer) { o.recipe = n })
	case *manifest:
		s.edit(n.payload, func(o *offer) { o.manifest = n })
	}
}

// sink is a session in which we send records.
type sink struct {
	id      consensus.ID
	out     outbox
	pending [][]byte // of this turn
	greeted bool     // it has been sent the present state

	features features // of the peer's subscription
	plan     []byte   // the last relayPlan, in a subscribe session
	muted    bool     // that plan leaves some votes to other relays

	postponed     [][]byte
	releaseAt     time.Time
	releaseHeight uint64

	told   heights
	tellAt time.Time // when the heights go out even without a fact; zero if the peer knows them
}

func (s *sink) send(record []byte) { s.pending = append(s.pending, record) }

// announce sends h in a form that the peer understands.
func (s *sink) announce(h have) {
	h.compact = h.compact && s.features&featureRecipes != 0
	s.send(h.encode())
}

// postpone keeps a record until the peer is sent another, but no longer than until an instant or a height.
func (s *sink) postpone(record []byte, until time.Time, height uint64) {
	if len(s.postponed) == 0 {
		s.releaseAt, s.releaseHeight = until, height
	}
	s.postponed = append(s.postponed, record)
}

// subscriber is what a peer has asked for.
type subscriber struct {
	near     summary
	repairAt time.Time // before which it gets no further repair

	plan         relayPlan
	standInUntil map[int]time.Time // by a member's index: we relay its votes in spite of the plan
}

func (g *gossip) sendVotes(ctx context.Context, l *link) error {
	s := &sink{id: l.id, out: newOutbox()}
	return attach(ctx, g, l, func(p *peer) **sink { return &p.sink }, s, func() error { return s.out.drain(ctx, l) })
}

func (g *gossip) sendSubscription(ctx context.Context, l *link) error {
	s := &sink{out: newOutbox()}
	return attach(ctx, g, l, func(p *peer) **sink { return &p.control }, s, func() error { return s.out.drain(ctx, l) })
}

func (g *gossip) receiveVotes(ctx context.Context, l *link) error {
	s := &source{link: l, offers: map[chain.Hash]offer{}}
	return attach(ctx, g, l, func(p *peer) **source { return &p.source }, s, func() error {
		for {
			if err := g.receiveBatch(ctx, s); err != nil {
				return err
			}
		}
	})
}

// voteRecordBytes is the limit of a record in the votes session.
func (c *Config) voteRecordBytes() int { return 1 + max(c.MessageBytes, partBytesMin) }

// receiveBatch hands over the records that have arrived: facts to the replica, the others to the
// gossip task.
func (g *gossip) receiveBatch(ctx context.Context, s *source) error {
	var raws [][]byte
	var notices []notice
	for n, size := 0, 0; n == 0 || n < receiveBatch && size < chunkBytes && s.link.Ready(); n = len(raws) + len(notices) {
		record, err := s.link.read(g.config.voteRecordBytes(), nil)
		if err != nil {
			return err
		}
		size += len(record)
		records, err := unbundle(record)
		if err != nil {
			return s.link.Invalid(err)
		}
		for _, record := range records {
			if len(record) > 0 && record[0] == tagFact {
				raws = append(raws, record[1:])
				continue
			}
			decoded, err := decodeNotice(record)
			if err != nil {
				return s.link.Invalid(err)
			}
			notices = append(notices, decoded)
		}
	}
	if len(notices) > 0 {
		err := g.events.post(ctx, func(context.Context) {
			for _, n := range notices {
				s.note(n)
			}
		})
		if err != nil {
			return err
		}
	}
	return g.receiveFacts(ctx, s.link.Peer(), raws)
}

// receiveFacts hands over as many facts in each transaction as the replica has room for.
func (g *gossip) receiveFacts(ctx context.Context, from p2p.PeerID, raws [][]byte) error {
	for len(raws) > 0 {
		n, err := stm.Atomically(ctx, func(tx *stm.Tx) (int, error) {
			for i, raw := range raws {
				full, err := stm.Select(tx,
					func(tx *stm.Tx) (bool, error) { return false, g.config.Gossip.Receive(tx, from, raw) },
					func(tx *stm.Tx) (bool, error) { tx.Check(i > 0); return true, nil })
				if full || err != nil {
					return i, err
				}
			}
			return len(raws), nil
		})
		if err != nil {
			return err
		}
		raws = raws[n:]
	}
	return nil
}

func (g *gossip) receiveSubscription(ctx context.Context, l *link) error {
	s := &subscriber{standInUntil: map[int]time.Time{}}
	return attach(ctx, g, l, func(p *peer) **subscriber { return &p.subscription }, s, func() error {
		for {
			record, err := l.read(summaryBytesMax, nil)
			if err != nil {
				return err
			}
			e, err := g.subscriptionEvent(l.Peer(), s, record)
			if err != nil {
				return l.Invalid(err)
			}
			err = g.events.post(ctx, e)
			if err == nil && l.Ready() {
				err = env.Sleep(ctx, summaryPause)
			}
			if err != nil {
				return err
			}
		}
	})
}

// subscriptionEvent decodes a record of a peer's subscribe session.
func (g *gossip) subscriptionEvent(id p2p.PeerID, s *subscriber, record []byte) (event, error) {
	if len(record) > 0 && record[0] == tagPlan {
		plan, err := decodePlan(record[1:])
		return func(context.Context) {
			s.plan = plan
			g.planner.reviewRelays()
		}, err
	}
	m, err := decodeSummary(record)
	return func(ctx context.Context) {
		if m.tag == tagNear {
			s.near = m
			g.peers.find(id).negotiate()
			g.planner.reviewRelays()
		} else if p := g.peers.find(id); p != nil && p.sink != nil && !g.clock.now.Before(s.repairAt) {
			s.repairAt = g.clock.now.Add(repairMin / 4)
			g.relay.repair(ctx, p, m)
		}
	}, err
}
