package raft

import (
	"cmp"
	"slices"
	"strings"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/opaque"
	"github.com/synodkit/synod/consensus/rule"
)

// Bounds say how large a world is, which phases of the protocol it has, and where it begins.
type Bounds struct {
	Servers  int // from 0 on
	Terms    int
	Entries  int      // in a log
	Stand    string   // who may stand for election in which term, "0@0 1@1"; empty: everybody, always; "none": who has asked before
	Phases   string   // rules that are there besides elections and replication, by the beginnings of their names, with commas between
	Begin    []string // each server's log at first, by the terms of its entries: "112"; its term is the last one's
	Members  Servers  // the first configuration; 0: all
	Change   Servers  // to ask for; 0: none
	Crashes  int
	Once     bool   // no message is heard twice
	Unsynced bool   // a crash also loses what is not on the disk yet
	States   int    // to look at, if there are more; 0: all
	Forget   string // a Var that a crash forgets, although it is to be durable: a planted mistake

	// Exact tracks timers and lets a turn take several messages. Otherwise any timer may be in any
	// state at any step, and a turn takes one message, as it always does with Begin.
	Exact bool

	// Whole is Exact with every rule, whatever Phases and Stand say. Elections begin by timeouts, and
	// clients ask for any subset of Change as members. Such a model is for explore.Walk.
	Whole bool
}

// World is the table with its surroundings, for package explore: a step is a turn, and any server may stand at any moment,
// as if a majority had missed its leader.
//
//go:noinline
func World(b Bounds) rule.World[*Server] { return opaque.World[Server](newWorld(b)) }

// modelBounds has the methods of the model, whose types importers of Bounds would compile again.
type modelBounds Bounds

func newWorld(bounds Bounds) rule.World[*server] {
	b := modelBounds(bounds)
	o := Options{Trailing: 1, MessageBytes: 1, Servers: b.Members}
	w := rule.World[*server]{
		Table: ownTable(o), StatesMax: b.States, Crashes: b.Crashes, Forget: b.Forget, Unsynced: b.Unsynced, Once: b.Once, Turns: true, MessagesMax: 4096,
		UntrackedTimers: !b.Exact && !b.Whole, Unbatched: !b.Exact && !b.Whole,
		Invariant: properties,
		Lemmas:    lemmas,
		Goal: func(tx *rule.Tx, ss []*server) bool {
			return slices.ContainsFunc(ss, func(s *server) bool { return s.commitIndex.Get(tx) >= Index(b.Entries) })
		},
		Bound: func(tx *rule.Tx, ss []*server) bool {
			return !slices.ContainsFunc(ss, func(s *server) bool { return s.log.Last(tx) > Index(b.Entries) || int(s.currentTerm.Get(tx)) > b.Terms })
		},
	}
	for p := range b.Servers {
		w.Peers = append(w.Peers, rule.Peer(p))
	}
	if b.Stand == "none" && b.Servers == 2 {
		w.Invariant = winnable
	}
	if b.Members == 0 {
		o.Servers = SetOf(w.Peers...)
	}
	o = o.orDefault()
	w.Table.New = func(s *rule.Space) *server { return newServer(s, o, ownHost, b.Servers) }
	w.Table.Rules = slices.DeleteFunc(w.Table.Rules, func(r rule.Rule[*server]) bool { return !b.has(r.Name()) })
	for i, r := range w.Table.Rules {
		w.Table.Rules[i] = promises(r)
	}
	if b.Begin != nil {
		w.Table.Rules = append(w.Table.Rules, b.begin())
		w.Unbatched = true // no message may precede the first log
	}
	if b.Whole {
		return b.whole(w)
	}
	w.Moves = []rule.Rule[[]*server]{b.stand(), b.client()}
	return w
}

// has reports whether a world has a rule.
func (b modelBounds) has(name string) bool {
	for _, always := range []string{"§3.3 newer", "§3.3 stale", "§3.4 vote", "§3.4 count", "§3.4 lead", "§3.5 propose", "§3.5 AppendEntries", "§3.5 accept", "§3.5 late", "§3.5 appended",
		"§3.6.2", "§3.10 timeout"} {
		if strings.HasPrefix(name, always) {
			return true
		}
	}
	for phase := range strings.SplitSeq(b.Phases, ",") {
		if phase != "" && strings.HasPrefix(name, phase) {
			return true
		}
	}
	return b.Whole || b.Exact && name == "host: start before any message" && b.has("§3.8 start")
}

// begin gives a server its first log, and the newest term of all logs.
func (b modelBounds) begin() rule.Rule[*server] {
	return rule.Upon("begin", func(tx *rule.Tx, s *server) bool {
		return tx.Given("at first", s.currentTerm.Get(tx) == 0)
	}, func(tx *rule.Tx, s *server) {
		s.currentTerm.Set(tx, Term(slices.Max([]byte(strings.Join(b.Begin, "")))-'0'))
		for _, t := range b.Begin[s.self] {
			s.log.Append(tx, Entry{Term: Term(t - '0')})
		}
	})
}

func (b modelBounds) stand() rule.Rule[[]*server] {
	all := Servers(1<<b.Servers - 1).List()
	return rule.For("stand", func(*rule.Tx, []*server) []rule.Peer { return all }, func(tx *rule.Tx, ss []*server, p rule.Peer) bool {
		return tx.Given("a term is left", int(ss[p].currentTerm.Get(tx)) < b.Terms) &&
			tx.Given("role != leader", !ss[p].is(tx, leader)) &&
			tx.Given("it may", b.may(p, ss[p].currentTerm.Get(tx)))
	}, func(tx *rule.Tx, ss []*server, p rule.Peer) {
		tx.Inject(rule.Host, p, timeoutNow{ss[p].currentTerm.Get(tx)})
	})
}

func (b modelBounds) may(p rule.Peer, t Term) bool {
	return b.Stand == "" || strings.Contains(b.Stand, string([]byte{'0' + byte(p), '@', '0' + byte(t)}))
}

// order is what a client may ask of a server.
type order struct {
	To   rule.Peer
	What string
}

func (b modelBounds) client() rule.Rule[[]*server] {
	var all []order
	for p := range rule.Peer(b.Servers) {
		if b.Phases == "" || strings.Contains(b.Phases, "§5") {
			all = append(all, order{p, "propose"})
		}
		for phase, what := range map[string]string{"§6.4 ": "read", "§4": "change", "§3.10 ": "transfer", "§5": "snapshot"} {
			if strings.Contains(b.Phases, phase) {
				all = append(all, order{p, what})
			}
		}
	}
	slices.SortFunc(all, func(a, b order) int { return cmp.Or(strings.Compare(a.What, b.What), cmp.Compare(a.To, b.To)) })
	return rule.For("client", func(*rule.Tx, []*server) []order { return all }, func(tx *rule.Tx, ss []*server, o order) bool {
		s := ss[o.To]
		return tx.Given("it leads, or has applied something", s.is(tx, leader) || o.What == "snapshot" && s.lastApplied.Get(tx) > 0) &&
			tx.Given("room", o.What != "propose" || s.log.Last(tx) < Index(b.Entries)) &&
			tx.Given("in time", s.round.Get(tx) < b.rounds(o))
	}, func(tx *rule.Tx, ss []*server, o order) {
		tx.Inject(rule.Host, o.To, b.request(tx, ss, o))
	})
}

// rounds bounds the heartbeat rounds of a term, which reads, changes and transfers each begin. A change
// that leaves only the leader may be asked for twice: overlapping changes would let it commit alone.
func (b modelBounds) rounds(o order) uint64 {
	if o.What == "change" && b.Change == SetOf(o.To) {
		return 3
	}
	return 2
}

// request is named after what it must see: a read's ID is what is committed, anywhere, when it is asked.
func (b modelBounds) request(tx *rule.Tx, ss []*server, o order) any {
	switch o.What {
	case "read":
		return replog.Read{ID: newest(tx, ss)}
	case "change":
		return replog.Reconfigure{ID: 7, Voters: b.Change.List()}
	case "transfer":
		return replog.Transfer{ID: 8, To: (o.To + 1) % rule.Peer(b.Servers)}
	case "snapshot":
		return Snapshot{Index: ss[o.To].lastApplied.Get(tx)}
	}
	return Propose{ID: uint64(o.To) + 1}
}

func newest(tx *rule.Tx, ss []*server) (c Index) {
	for _, s := range ss {
		c = max(c, s.commitIndex.Get(tx))
	}
	return c
}
