package host

import (
	"fmt"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/logcore"
	"github.com/synodkit/synod/consensus/internal/loop"
	"github.com/synodkit/synod/consensus/internal/roster"
	"github.com/synodkit/synod/stm"
)

// logFrameBytesMax bounds a message between members, whatever their configurations.
const logFrameBytesMax = logCommandBytesMax + logMessageBytesMax

// logPeers owns the links to other members, and is the only writer of the logMembership's identity.
// Every other member has a link. The rules get a frame only from a current member, in the order of
// arrival, and after the store has accepted the change of identity that the frame causes.
type logPeers struct {
	config     *Config
	protocol   *logProtocol
	core       *logcore.Core
	store      *logStore
	membership *logMembership

	links *stm.Var[[]*logLink] // nil before Run

	// Frames that change the identity wait for its write, and so do those behind them.
	deferred      loop.Queue[deferredFrame]
	deferredBytes *stm.Var[int] // queued or being handled
}

func newLogPeers(core *logcore.Core, s *logStore, membership *logMembership) *logPeers {
	return &logPeers{
		config: s.config, protocol: s.protocol, core: core, store: s, membership: membership,
		links: stm.NewVar[[]*logLink](nil), deferred: loop.NewQueue[deferredFrame]("log deferred frames"), deferredBytes: stm.NewVar(0),
	}
}

type deferredFrame struct {
	roster.Frame
	from  consensus.ID // this replica, for a roster from its own log
	bytes int
}

const deferredBytesMax = 16 << 20

// logLink is what a replica knows of a member, a former member or one of LogConfig.Members.
type logLink struct {
	id    consensus.ID
	state *stm.Var[linkState]
	heard *stm.Var[bool] // since the last tick
}

type linkState struct {
	version uint64 // of its roster
	greeted bool   // it has been shown that ours differs, since the last tick
	asked   bool   // it has been sent only our version, since the last tick; see mayShowRoster
	confirm bool   // it has sent a roster, and waits for our version
	emptied uint64 // a nonce to refuse
}

func (p *logPeers) link(tx *stm.Tx, id consensus.ID) *logLink {
	for _, link := range p.links.Get(tx) {
		if link.id == id {
			return link
		}
	}
	return nil
}

// take removes and encodes the frames that wait for a peer: the host's own, and then those of the rules.
func (p *logPeers) take(tx *stm.Tx, to consensus.ID) [][]byte {
	id, link := p.membership.identity.Get(tx), p.link(tx, to)
	if link == nil {
		return nil
	}
	bodies := p.greetings(tx, link, &id.Roster)
	frame := roster.Frame{Origin: id.Roster.Origin, Version: id.Roster.Version}
	// The rules speak only between current members. Others exchange rosters, to learn where they stand.
	if m, isMember := id.Roster.Find(to); isMember && id.Active() {
		frame.Nonce = id.Nonce
		bodies = append(bodies, p.core.Take(tx, m.Number)...)
	}
	var messages [][]byte
	for _, body := range bodies {
		frame.Body = body
		messages = append(messages, p.protocol.codec.Encode(frame))
	}
	return messages
}

// greetings takes the host's own messages that are due on a link.
func (p *logPeers) greetings(tx *stm.Tx, link *logLink, ours *roster.Roster) (bodies []any) {
	s := link.state.Get(tx)
	behind := !s.greeted && s.version < ours.Version
	ahead := !s.greeted && s.version > ours.Version
	withheld := behind && !p.mayShowRoster(tx, link)
	switch {
	case behind && !withheld:
		bodies = append(bodies, *ours)
	case withheld && !s.asked, // if the peer has a roster, its answer shows that
		ahead,     // the peer answers an older version with its roster
		s.confirm: // the peer repeats its roster until it sees our version
		bodies = append(bodies, roster.Hello{})
	}
	if s.emptied != 0 {
		bodies = append(bodies, roster.Emptied{Nonce: s.emptied})
	}
	if len(bodies) > 0 {
		link.state.Set(tx, linkState{version: s.version, greeted: !withheld, asked: withheld})
	}
	return bodies
}

// mayShowRoster reports whether a peer has a roster of its own, or ours is the leader's. A peer with an empty
// store adopts the first roster that lists it. If that were from before its removal, it would stop.
func (p *logPeers) mayShowRoster(tx *stm.Tx, to *logLink) bool {
	if to.state.Get(tx).version > 0 && to.heard.Get(tx) {
		return true
	}
	leader, known := p.membership.Leader(tx)
	if !known || leader == p.config.Self {
		return known
	}
	link := p.link(tx, leader)
	return link.heard.Get(tx) && link.state.Get(tx).version <= p.membership.roster(tx).Version
}

// deliver passes a peer's frames to the rules, or defers them. It retries while there is no room.
func (p *logPeers) deliver(tx *stm.Tx, from consensus.ID, messages [][]byte) error {
	const anyNonce = 1 // the identity that a frame would give is only compared here
	id, link := p.membership.identity.Get(tx), p.link(tx, from)
	var bodies []any
	for i, raw := range messages {
		f, err := p.admit(id, from, link != nil, raw)
		if err != nil || link == nil { // an unknown sender is ignored even if it is not at fault
			return err
		}
		// A change of identity has to reach the store before the rules act on its frame, and a transaction
		// cannot write there. Later frames queue behind it, to keep their order.
		waiting := p.deferredBytes.Get(tx)
		if waiting > 0 || p.identityAfter(id, from, f, anyNonce) != id {
			// Only the first frame waits for room. A later one could wait for ever for the bytes that this
			// same transaction has added.
			tx.Check(i > 0 || waiting < deferredBytesMax)
			p.deferFrame(tx, deferredFrame{f, from, len(raw)})
		} else if link.receive(tx, id, f) {
			bodies = append(bodies, f.Body)
		}
	}
	m, _ := id.Roster.Find(from) // there are no bodies unless the sender is a member
	return p.core.Offer(tx, m.Number, bodies...)
}

// arriving tells the rules of a long message. That is dropped if they have no room.
func (p *logPeers) arriving(tx *stm.Tx, from consensus.ID) {
	if m, ok := p.membership.roster(tx).Find(from); ok {
		_ = p.core.Offer(tx, m.Number, replog.Arriving{})
	}
}

func (p *logPeers) deferFrame(tx *stm.Tx, d deferredFrame) {
	p.deferred.Put(tx, d, d.bytes)
	p.deferredBytes.Set(tx, p.deferredBytes.Get(tx)+d.bytes)
}

// admit decodes a frame. An unknown sender with a newer roster is not at fault, since it may have
// joined meanwhile. It is ignored until a known member confirms that.
func (p *logPeers) admit(id *roster.Identity, from consensus.ID, known bool, raw []byte) (roster.Frame, error) {
	if len(raw) > logFrameBytesMax {
		return roster.Frame{}, fmt.Errorf("%w: %d bytes, limit is %d", ErrMessage, len(raw), logFrameBytesMax)
	}
	f, err := p.protocol.codec.Decode(raw)
	r, isRoster := f.Body.(roster.Roster)
	switch {
	case err != nil:
		return f, fmt.Errorf("%w: %w", ErrMessage, err)
	case isRoster && r.Cluster != p.config.Cluster:
		return f, fmt.Errorf("%w: %w: %v is in cluster %v, not %v",
			ErrRefused, ErrOtherCluster, from, r.Cluster, p.config.Cluster)
	case id.Joined() && f.Version > 0 && f.Origin != id.Roster.Origin: // a side that has yet to join has no origin
		return f, fmt.Errorf("%w: %w: %v began with another cluster name, protocol, first members or backup",
			ErrRefused, ErrOtherCluster, from)
	case !known && id.Joined() && f.Version <= id.Roster.Version:
		return f, fmt.Errorf("%w: %w: %v", ErrRefused, ErrNotMember, from)
	}
	return f, nil
}

// currentSender returns the member that sent a frame, unless the sender meant an earlier membership
// of either side, or numbers members in a way that this replica does not know yet.
func currentSender(id *roster.Identity, from consensus.ID, f roster.Frame) (roster.Member, bool) {
	m, listed := id.Roster.Find(from)
	bothActive := listed && f.Nonce != 0 && id.Active() // only an active sender shows its nonce
	sameCluster := f.Origin == id.Roster.Origin
	afterBothWereAdded := f.Version >= max(m.Since, id.Self.Since)
	knownNumbers := f.Version <= id.Roster.Version
	return m, bothActive && sameCluster && afterBothWereAdded && knownNumbers
}

// receive notes what a frame shows of its sender, and reports whether the rules are to get its body.
func (link *logLink) receive(tx *stm.Tx, id *roster.Identity, f roster.Frame) bool {
	s := link.state.Get(tx)
	if f.Version != s.version {
		s.version, s.greeted = f.Version, false
	}
	if _, ok := f.Body.(roster.Roster); ok {
		s.confirm = true
	}
	m, current := currentSender(id, link.id, f)
	if current && id.NonceOf(m) != f.Nonce {
		// The member has lost the store with its votes and entries, so the rules must not count it.
		s.emptied = f.Nonce
		current = false
	}
	if s != link.state.Get(tx) {
		link.state.Set(tx, s)
	}
	if !link.heard.Get(tx) {
		link.heard.Set(tx, true)
	}
	return current && f.FromRules()
}

// reviewLinks returns the peers that were heard since the last call, and has greetings repeated.
func (p *logPeers) reviewLinks(tx *stm.Tx) (heard []consensus.ID) {
	for _, link := range p.links.Get(tx) {
		alive := link.heard.Get(tx)
		if alive {
			heard = append(heard, link.id)
			link.heard.Set(tx, false)
		}
		if s := link.state.Get(tx); (s.greeted || s.asked) && (alive || p.membership.roster(tx).Index(link.id) >= 0) {
			s.greeted, s.asked = false, false
			link.state.Set(tx, s)
		}
	}
	return heard
}
