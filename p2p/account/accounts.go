package account

import (
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/trust"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
)

// Config says how much a node can take. The zero value is ready.
type Config struct {
	BytesPerSecond int                                        // read from and written to all peers; default 64 MiB
	Handling       float64                                    // sessions that may be handling what they have read at one time; default 4
	Greedy         func(ctx context.Context, peer p2p.PeerID) // is told of who keeps asking for too much; nil: nobody

	// Essential reports whether a peer is a proven validator or a configured peer. Those share the capacity
	// as if there were no others. It must not wait. Nil means that all peers are public.
	Essential func(tx *stm.Tx, peer p2p.PeerID) bool
	// Trusted is p2p.Conn.IsTrusted within a transaction. Those peers share the capacity as if there were
	// no other essential ones. It must not wait. Nil means the same as Essential.
	Trusted func(tx *stm.Tx, peer p2p.PeerID) bool
	// PublicUploadBytesPerSecond, if positive, caps what all sessions together write to public peers.
	PublicUploadBytesPerSecond int
}

const (
	halfLife = time.Second // of a load
	waitMax  = time.Second // at a time
)

// greedAfter is how long a peer is kept waiting in all before it is reported as greedy.
const greedAfter = time.Minute

// Usage is what one session has cost.
type Usage struct {
	Peer          p2p.PeerID
	Protocol      string
	Ours          bool          // we opened it
	Read, Written uint64        // bytes
	Handling      time.Duration // of what was read
	Waited        time.Duration // because the peer took more than its share
	HeldBytes     int           // room for what the peer may send next, as the session had it at its last read: at least half of its buffer
}

// accounts implements [Accounts], which documents the exported methods.
type accounts struct {
	cfg      Config
	sessions *stm.Var[persist.Trie[uint64, *Usage]] // the open ones
	loads    *stm.Var[persist.Trie[p2p.PeerID, load]]
	next     *stm.Var[uint64]
	uplink   *uplink
}

// load is what a peer takes, as a part of what the node can take.
type load struct {
	level  float64
	at     time.Time
	waited time.Duration // since it was last reported

	class trust.Class // when it was last charged
}

// perSecond is what a second's whole capacity, used at once, adds to a load: so one that is used steadily comes to the load that it is.
const perSecond = math.Ln2 * float64(time.Second) / float64(halfLife)

func (l load) now(now time.Time) load {
	if d := now.Sub(l.at); d > 0 {
		l.level, l.at = l.level*math.Exp2(-float64(d)/float64(halfLife)), now
	}
	return l
}

// above is how long it takes to fall to a level.
func (l load) above(level float64) time.Duration {
	if l.level <= level {
		return 0
	}
	return min(time.Duration(math.Log2(l.level/level)*float64(halfLife)), waitMax)
}

func newAccounts(cfg Config) *accounts {
	if cfg.BytesPerSecond <= 0 {
		cfg.BytesPerSecond = 64 << 20
	}
	if cfg.Handling <= 0 {
		cfg.Handling = 4
	}
	if cfg.Greedy == nil {
		cfg.Greedy = func(context.Context, p2p.PeerID) {}
	}
	if cfg.Essential == nil {
		cfg.Essential = func(*stm.Tx, p2p.PeerID) bool { return false }
	}
	if cfg.Trusted == nil {
		cfg.Trusted = cfg.Essential
	}
	return &accounts{
		uplink:   newUplink(cfg.PublicUploadBytesPerSecond),
		cfg:      cfg,
		sessions: stm.NewVar(persist.Trie[uint64, *Usage]{}).Label("account.sessions"),
		loads:    stm.NewVar(persist.Trie[p2p.PeerID, load]{}).Label("account.loads"),
		next:     stm.NewVar(uint64(0)).Label("account.next"),
	}
}

func (a *accounts) Sessions(tx *stm.Tx) (out []Usage) {
	for _, u := range a.sessions.Get(tx).All() {
		out = append(out, *u)
	}
	slices.SortStableFunc(out, func(x, y Usage) int {
		return strings.Compare(string(x.Peer)+" "+x.Protocol, string(y.Peer)+" "+y.Protocol)
	})
	return out
}

func (a *accounts) Load(tx *stm.Tx, peer p2p.PeerID) float64 {
	l, _ := a.loads.Get(tx).Get(peer)
	return l.now(env.Time(tx)).level
}

// weight is the load that some cost adds: the larger of its shares.
func (a *accounts) weight(c cost) float64 {
	return max(float64(c.read+c.written)/float64(a.cfg.BytesPerSecond), c.handling.Seconds()/a.cfg.Handling)
}

// post adds what a session has cost since it last told. If it holds the peer up, it gives how long that must now wait.
// A session of ours is charged only if it is pushed.
func (a *accounts) post(ctx context.Context, id uint64, more cost, holds, pushed bool) (wait time.Duration) {
	var peer p2p.PeerID
	greedy, _ := stm.Query(ctx, func(tx *stm.Tx) bool { // cannot fail: it never waits
		all := a.sessions.Get(tx)
		old, _ := all.Get(id)
		u := new(*old)
		u.Read, u.Written, u.HeldBytes, u.Handling = u.Read+uint64(more.read), u.Written+uint64(more.written), more.held, u.Handling+more.handling
		if u.Ours && !pushed {
			a.sessions.Set(tx, all.Set(id, u))
			return false
		}
		peer = u.Peer
		a.charge(tx, peer, a.weight(more))
		if holds && u.Ours { // the peer may have no choice in what it sends, so this is no greed
			wait = a.delay(tx, peer)
		} else if holds {
			wait = a.hold(tx, peer)
		}
		l, _ := a.loads.Get(tx).Get(peer)
		greedy := l.waited >= greedAfter
		if greedy {
			l.waited = 0
			a.loads.Set(tx, a.loads.Get(tx).Set(peer, l))
		}
		u.Waited += wait
		a.sessions.Set(tx, all.Set(id, u))
		return greedy
	})
	if greedy {
		a.cfg.Greedy(ctx, peer)
	}
	return wait
}

// delay returns how long a peer must wait now.
func (a *accounts) delay(tx *stm.Tx, peer p2p.PeerID) time.Duration {
	l, _ := a.loads.Get(tx).Get(peer)
	return l.now(env.Time(tx)).above(a.level(tx, a.classOf(tx, peer)))
}

func (a *accounts) classOf(tx *stm.Tx, peer p2p.PeerID) trust.Class {
	return trust.Of(a.cfg.Essential(tx, peer), a.cfg.Trusted(tx, peer))
}

// hold is how long a peer must wait now, which is noted.
func (a *accounts) hold(tx *stm.Tx, peer p2p.PeerID) (wait time.Duration) {
	l, _ := a.loads.Get(tx).Get(peer)
	if wait = a.delay(tx, peer); wait > 0 {
		l.waited += wait
		a.loads.Set(tx, a.loads.Get(tx).Set(peer, l))
	}
	return wait
}

// charge brings all loads up to date and adds to one. A peer that has cost nothing for long is forgotten.
func (a *accounts) charge(tx *stm.Tx, peer p2p.PeerID, weight float64) {
	const nothing = 1e-6
	now, loads := env.Time(tx), a.loads.Get(tx)
	for id, l := range a.loads.Get(tx).All() {
		if l = l.now(now); l.level < nothing && id != peer {
			loads = loads.Delete(id)
		}
	}
	l, _ := loads.Get(peer)
	l = l.now(now)
	l.level += weight * perSecond
	l.class = a.classOf(tx, peer)
	a.loads.Set(tx, loads.Set(peer, l))
}

// level is what can be served of each load of a class.
func (a *accounts) level(tx *stm.Tx, of trust.Class) float64 {
	var loads []float64
	for _, l := range a.loads.Get(tx).All() {
		if l.class >= of {
			loads = append(loads, l.now(env.Time(tx)).level)
		}
	}
	return fairLevel(loads)
}
