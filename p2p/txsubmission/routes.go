package txsubmission

import (
	"context"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// RelaySource is a [Source] that knows where its transactions came from. With one, [Serve]
// holds back the announcements that the peer has proved not to need.
type RelaySource interface {
	Source
	// From names the peer that brought the transaction at a ticket. It is empty for a local one.
	From(tx *stm.Tx, ticket uint64) string
	// Peers returns the number of this node's peers.
	Peers(tx *stm.Tx) int
}

const (
	// An announcement costs its route one credit, and earns creditPerRequest if the peer asks for it.
	creditPerRequest = 8
	creditInitial    = 8
	creditMax        = 512
	routesMax        = 256 // of a session, which then starts anew

	// The wait between a session's turns is random, up to so much for each peer. A node is thus offered
	// all that its peers have held back about every two seconds, however many they are.
	turnWaitPerPeer = 4 * time.Second
	turnWaitMax     = 2 * time.Minute
	// Each ID of a turn that the peer did not need adds so much for each peer. A large backlog then costs
	// a node about 1,000 IDs per second.
	turnWaitPerID = time.Millisecond
)

// route is the way of transactions from one peer, through this node, to the peer of a session.
type route struct {
	credit int
	muted  bool // its announcements wait for the session's next turn
}

// routes are those of one session. Without a source it holds nothing back.
type routes struct {
	src    RelaySource
	byPeer map[string]*route

	peers    int // when the last turn began
	lastTurn time.Time
}

// from returns the name of a transaction's route, which is empty if it has none.
func (rs *routes) from(tx *stm.Tx, ticket uint64) string {
	if rs.src == nil {
		return ""
	}
	return rs.src.From(tx, ticket)
}

func (rs *routes) muted(from string) bool {
	r := rs.byPeer[from]
	return r != nil && r.muted
}

// named returns a route, which it adds if necessary, or nil for the empty name.
func (rs *routes) named(from string) *route {
	r := rs.byPeer[from]
	if r == nil && from != "" {
		if rs.byPeer == nil || len(rs.byPeer) == routesMax {
			rs.byPeer = map[string]*route{}
		}
		r = &route{credit: creditInitial}
		rs.byPeer[from] = r
	}
	return r
}

// nextTurn returns the time of the turn after one that begins now.
func (rs *routes) nextTurn(ctx context.Context) time.Time {
	if rs.src == nil {
		return time.Time{}
	}
	peers, _ := stm.Query(ctx, rs.src.Peers) // fails only when the session ends
	rs.peers, rs.lastTurn = max(peers, 1), env.Now(ctx)
	longest := min(time.Duration(rs.peers)*turnWaitPerPeer, turnWaitMax)
	return rs.lastTurn.Add(time.Duration(env.Rand(ctx).Int64N(int64(longest))))
}

// postpone returns the time of the next turn, given these acknowledgements of the last one.
func (rs *routes) postpone(turn time.Time, acknowledged []announcement) time.Time {
	wait := turn.Sub(rs.lastTurn)
	for _, a := range acknowledged {
		if a.swept && !a.asked {
			wait += time.Duration(rs.peers) * turnWaitPerID
		}
	}
	return rs.lastTurn.Add(min(wait, turnWaitMax))
}

// settleRoutes charges acknowledged announcements to their routes, and reports whether a muted one has
// turned out to be needed. A repetition costs an open route nothing: the peer may have had the
// transaction by that very route.
func settleRoutes(acknowledged []announcement) (reopened bool) {
	for _, a := range acknowledged {
		if r := a.route; r != nil && (r.muted || !a.swept || a.asked) {
			r.credit--
			if a.asked {
				r.credit += creditPerRequest
			}
		}
	}
	for _, a := range acknowledged {
		if r := a.route; r != nil {
			reopened = reopened || r.muted && r.credit > 0
			r.credit, r.muted = min(max(r.credit, 0), creditMax), r.credit <= 0
		}
	}
	return reopened
}
