package host

import (
	"fmt"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/loop"
	"github.com/synodkit/synod/consensus/internal/roster"
	"github.com/synodkit/synod/stm"
)

// logPeers is the state of a log's exchange with other members.
type logPeers struct {
	identity  *stm.Var[*roster.Identity] // as stored
	set       *stm.Var[*consensus.Set]
	contacts  *stm.Var[*consensus.Set] // see publishContacts
	farewells *stm.Var[[]farewell]
	links     *stm.Var[[]*logLink] // nil before Run

	// Frames that change the identity wait for its write, and so do those behind them.
	deferred      loop.Queue[deferredFrame]
	deferredBytes *stm.Var[int] // queued or being handled
}

func newLogPeers() logPeers {
	return logPeers{
		identity: stm.NewVar(new(roster.Identity)).Label("log members"), set: stm.NewVar[*consensus.Set](nil),
		contacts: stm.NewVar[*consensus.Set](nil), farewells: stm.NewVar[[]farewell](nil), links: stm.NewVar[[]*logLink](nil),
		deferred: loop.NewQueue[deferredFrame]("log deferred frames"), deferredBytes: stm.NewVar(0),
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
	confirm bool   // it has sent a roster, and waits for our version
	emptied uint64 // a nonce to refuse
}

func (l *logDriver) roster(tx *stm.Tx) roster.Roster { return l.peers.identity.Get(tx).Roster }

func (l *logDriver) members(tx *stm.Tx) *consensus.Set { return l.peers.set.Get(tx) }

func (l *logDriver) link(tx *stm.Tx, id consensus.ID) *logLink {
	for _, link := range l.peers.links.Get(tx) {
		if link.id == id {
			return link
		}
	}
	return nil
}

func (l *logDriver) Peers(tx *stm.Tx) []LogMember {
	r, peers := l.roster(tx), l.Members(tx)
	for _, m := range l.config.Log.Members {
		if r.Index(m.ID) < 0 && !slices.Contains(r.Departed, m.ID) {
			peers = append(peers, m)
		}
	}
	return slices.DeleteFunc(peers, func(m LogMember) bool { return m.ID == l.config.Self })
}

func (l *logDriver) MessageBytes() int { return logCommandBytesMax + logMessageBytesMax }

func (l *logDriver) take(tx *stm.Tx, to consensus.ID) [][]byte {
	id, link := l.peers.identity.Get(tx), l.link(tx, to)
	if link == nil {
		return nil
	}
	bodies := link.greetings(tx, &id.Roster)
	frame := roster.Frame{Origin: id.Roster.Origin, Version: id.Roster.Version}
	if m, ok := id.Roster.Find(to); ok && id.Active() {
		frame.Nonce, bodies = id.Nonce, append(bodies, l.core.Take(tx, m.Number)...)
	}
	var messages [][]byte
	for _, frame.Body = range bodies {
		messages = append(messages, l.protocol.codec.Encode(frame))
	}
	return messages
}

// greetings takes the host's own messages that are due on a link.
func (link *logLink) greetings(tx *stm.Tx, ours *roster.Roster) (bodies []any) {
	s := link.state.Get(tx)
	if !s.greeted && s.version < ours.Version {
		bodies = append(bodies, *ours)
	} else if !s.greeted && s.version > ours.Version || s.confirm {
		bodies = append(bodies, roster.Hello{})
	}
	if s.emptied != 0 {
		bodies = append(bodies, roster.Emptied{Nonce: s.emptied})
	}
	if len(bodies) > 0 {
		link.state.Set(tx, linkState{version: s.version, greeted: true})
	}
	return bodies
}

func (l *logDriver) deliver(tx *stm.Tx, from consensus.ID, messages [][]byte) error {
	if l.app.Get(tx) == nil || l.core.Stopped.Get(tx) != nil {
		return nil // lost, as if the replica were down
	}
	id, link := l.peers.identity.Get(tx), l.link(tx, from)
	var bodies []any
	for i, raw := range messages {
		f, err := l.admit(id, from, link != nil, raw)
		if err != nil || link == nil {
			return err
		}
		if waiting := l.peers.deferredBytes.Get(tx); waiting > 0 || l.identityAfter(id, from, f, 1) != id {
			tx.Check(i > 0 || waiting < deferredBytesMax)
			l.deferFrame(tx, deferredFrame{f, from, len(raw)})
		} else if link.receive(tx, id, f) {
			bodies = append(bodies, f.Body)
		}
	}
	m, _ := id.Roster.Find(from)
	return l.core.Offer(tx, m.Number, bodies...)
}

// arriving tells the rules of a long message. That is dropped if they have no room.
func (l *logDriver) arriving(tx *stm.Tx, from consensus.ID) {
	if m, ok := l.roster(tx).Find(from); ok {
		_ = l.core.Offer(tx, m.Number, replog.Arriving{})
	}
}

func (l *logDriver) deferFrame(tx *stm.Tx, d deferredFrame) {
	l.peers.deferred.Put(tx, d, d.bytes)
	l.peers.deferredBytes.Set(tx, l.peers.deferredBytes.Get(tx)+d.bytes)
}

// admit decodes a frame. An unknown sender with a newer roster is not at fault, since it may have
// joined meanwhile. It is ignored until a known member confirms that.
func (l *logDriver) admit(id *roster.Identity, from consensus.ID, known bool, raw []byte) (roster.Frame, error) {
	if len(raw) > l.MessageBytes() {
		return roster.Frame{}, fmt.Errorf("%w: %d bytes, limit is %d", ErrMessage, len(raw), l.MessageBytes())
	}
	f, err := l.protocol.codec.Decode(raw)
	r, isRoster := f.Body.(roster.Roster)
	switch {
	case err != nil:
		return f, fmt.Errorf("%w: %w", ErrMessage, err)
	case isRoster && r.Cluster != l.config.Cluster:
		return f, fmt.Errorf("%w: %w: %v is in cluster %v, not %v", ErrRefused, ErrOtherCluster, from, r.Cluster, l.config.Cluster)
	case id.Joined() && f.Version > 0 && f.Origin != id.Roster.Origin:
		return f, fmt.Errorf("%w: %w: %v began with another cluster name, protocol, first members or backup", ErrRefused, ErrOtherCluster, from)
	case !known && id.Joined() && f.Version <= id.Roster.Version:
		return f, fmt.Errorf("%w: %w: %v", ErrRefused, ErrNotMember, from)
	}
	return f, nil
}

// currentSender returns the member that sent a frame, unless the sender meant an earlier membership
// of either side, or numbers members in a way that this replica does not know yet.
func currentSender(id *roster.Identity, from consensus.ID, f roster.Frame) (roster.Member, bool) {
	m, ok := id.Roster.Find(from)
	return m, ok && f.Nonce != 0 && f.Origin == id.Roster.Origin && id.Active() &&
		max(m.Since, id.Self.Since) <= f.Version && f.Version <= id.Roster.Version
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
		s.emptied, current = f.Nonce, false
	}
	if s != link.state.Get(tx) {
		link.state.Set(tx, s)
	}
	if !link.heard.Get(tx) {
		link.heard.Set(tx, true)
	}
	return current && f.FromRules()
}
