package order

import (
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/stm"
)

// linkState is a member's advertisement of the neighbours that fetch relayed messages from it.
type linkState struct {
	_          struct{} `cbor:",toarray"`
	Member     uint16
	Sequence   uint64
	Neighbours raft.Servers
}

// newerThan is a total order, so that all members settle on the same advertisement even if its
// author has restarted and used a sequence number again.
func (s linkState) newerThan(o linkState) bool {
	return s.Sequence > o.Sequence || s.Sequence == o.Sequence && s.Neighbours > o.Neighbours
}

// linkStates holds the newest advertisement of each member.
type linkStates [raft.ServersMax]linkState

// routeTable holds, for each neighbour, the destinations to which it is the first hop.
type routeTable [raft.ServersMax]raft.Servers

// router is link-state routing among the members: each floods its list of neighbours, and
// computes shortest paths from all the lists.
type router struct {
	self   rule.Peer
	links  *stm.Var[*linkStates] // immutable
	routes *stm.Var[*routeTable] // immutable
}

func newRouter(self rule.Peer) *router {
	return &router{self, stm.NewVar(new(linkStates)).Label("order.links"), stm.NewVar(new(routeTable)).Label("order.routes")}
}

// setLink advertises that a neighbour has come or gone.
func (r *router) setLink(tx *stm.Tx, neighbour rule.Peer, up bool) {
	links := *r.links.Get(tx)
	own := &links[r.self]
	own.Member, own.Sequence = uint16(r.self), own.Sequence+1
	own.Neighbours &^= raft.SetOf(neighbour)
	if up {
		own.Neighbours |= raft.SetOf(neighbour)
	}
	r.publish(tx, &links)
}

// learn takes the advertisements that a neighbour has passed on.
func (r *router) learn(tx *stm.Tx, heard []linkState) {
	if len(heard) == 0 {
		return
	}
	links := *r.links.Get(tx)
	for _, s := range heard {
		switch known := &links[s.Member]; {
		case !s.newerThan(*known):
		case rule.Peer(s.Member) == r.self: // from before a restart: supersede it
			known.Member, known.Sequence = s.Member, s.Sequence+1
		default:
			*known = s
		}
	}
	if links != *r.links.Get(tx) {
		r.publish(tx, &links)
	}
}

func (r *router) publish(tx *stm.Tx, links *linkStates) {
	r.links.Set(tx, links)
	if routes := links.shortestPaths(r.self); routes != *r.routes.Get(tx) {
		r.routes.Set(tx, &routes)
	}
}

// nextHop returns the neighbour that is to carry messages for a member, if there is a path.
func (r *router) nextHop(tx *stm.Tx, to rule.Peer) (rule.Peer, bool) {
	for hop, destinations := range r.routes.Get(tx) {
		if destinations.Has(to) {
			return rule.Peer(hop), true
		}
	}
	return 0, false
}

// shortestPaths is a breadth-first search. A link counts only if both ends advertise it, so the
// last advertisement of a crashed member attracts no traffic.
func (l *linkStates) shortestPaths(from rule.Peer) (routes routeTable) {
	var firstHop [raft.ServersMax]rule.Peer
	reached := raft.SetOf(from)
	for queue := []rule.Peer{from}; len(queue) > 0; queue = queue[1:] {
		at := queue[0]
		for _, next := range (l[at].Neighbours &^ reached).List() {
			if !l[next].Neighbours.Has(at) {
				continue
			}
			firstHop[next] = firstHop[at]
			if at == from {
				firstHop[next] = next
			}
			routes[firstHop[next]] |= raft.SetOf(next)
			reached |= raft.SetOf(next)
			queue = append(queue, next)
		}
	}
	return routes
}

// changedSince returns the advertisements that differ from those in old.
func (l *linkStates) changedSince(old *linkStates) (changed []linkState) {
	for i, s := range l {
		if s != old[i] {
			changed = append(changed, s)
		}
	}
	return changed
}
