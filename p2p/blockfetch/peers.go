package blockfetch

import (
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// Reason is why a peer is asked for bodies, or why it is not.
type Reason uint8

// The reasons.
const (
	Asked    Reason = iota + 1 // it owes what Peer names
	NoBetter                   // it has no chain that is better than ours
	Declined                   // it said not to have the bodies of its chain, and is asked again at Peer.At
	Spared                     // it is slow, and until Peer.At somebody quicker may tell of the same
	Awaited                    // what is missing of its chain is owed by others; if they are late, that is looked at again at Peer.At
	Enough                     // we are far behind, and Config.BulkPeers others are bringing bodies
	Guilty                     // its chain holds an invalid block; its session ends
)

// String is the reason in a few words.
func (r Reason) String() string {
	words := [...]string{"undecided", "asked", "no better chain", "has said not to have it", "is slow", "others bring it", "enough others are busy", "has an invalid block"}
	return words[min(int(r), len(words)-1)]
}

// Peer is what a Client has decided about one peer.
type Peer struct {
	ID       p2p.PeerID
	Why      Reason
	From, To chain.Tip // Asked: the first and last block whose bodies it owes
	At       time.Time // Asked: since when; Declined, Spared, Awaited: see there
}

// String is the decision as a line.
func (p Peer) String() string {
	if p.Why == Asked {
		return fmt.Sprintf("%s: asked for #%d to #%d since %s", p.ID, p.From.BlockNo, p.To.BlockNo, p.At.Format(time.TimeOnly))
	}
	return fmt.Sprintf("%s: %v", p.ID, p.Why)
}

// Peers tells of each session whom bodies are asked of, and why not of the others: the decision that stands, made again to see its reasons. It is for people;
// a transaction that waits on it wakes whenever Run does.
func (c *Client) Peers(tx *stm.Tx) []Peer {
	d := decision{c: c}
	d.decideAmong(tx, c.sessions.Get(tx))
	var all []Peer
	for _, o := range d.offers {
		p := Peer{ID: o.peer}
		if r := o.asked; r != nil {
			p.From, p.To = r.run[0].Tip(), r.run[len(r.run)-1].Tip()
		}
		p.Why, p.At = d.why(o)
		all = append(all, p)
	}
	return all
}

// why is the reason for what a session does, and the time that goes with it.
func (d *decision) why(o offer) (Reason, time.Time) {
	switch {
	case o.standing.guilty != nil:
		return Guilty, time.Time{}
	case o.asked != nil:
		return Asked, o.asked.since
	case o.chain < 0:
		return NoBetter, time.Time{}
	case !o.idle:
		return o.standing.rest.why, o.standing.rest.until
	case d.enough:
		return Enough, time.Time{}
	}
	return Awaited, d.wake
}
