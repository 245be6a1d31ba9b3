package governor

import (
	"time"

	"github.com/synodkit/synod/p2p"
)

// Targets are how many peers are wanted. The zero value is a node with a fixed list: it keeps connected to its roots, follows whoever is connected,
// and looks for nobody.
type Targets struct {
	Known       int           // addresses remembered, so that there is somebody to turn to
	Established int           // connections that we have opened, beside those to the roots
	Active      int           // peers that are followed, of those connected, and of the roots at any rate; 0: all
	Churn       time.Duration // how often the worst of them makes room for somebody else; default 1 h
}

// Peer is what is known of one peer: the one place for it.
type Peer struct {
	ID     p2p.PeerID
	Addr   string     // where it is dialled; empty: it came to us, and did not say
	Root   bool       // of the configuration: never forgotten, always wanted
	Source p2p.PeerID // who told of it: perhaps itself; nobody for a root, or if nobody vouches for the address

	Connected bool
	Since     time.Time // since when
	Dialled   bool      // by us, or it is being dialled
	Active    bool      // it is followed

	Refused bool    // by the peer ledger
	Score   float64 // there

	DialAt time.Time // not to be dialled before
	Failed int       // dials and short connections in a row
	AskAt  time.Time // not to be asked before
	Asked  int       // how often it was

	dialling, asking bool

	alternates string // addresses to try after Addr, separated by spaces so that Peer stays comparable
	announced  string // the first address that the peer gave itself while Addr was known
	renewed    bool   // the peer has replaced its addresses since the last failure
}

// pauses is how long to leave a peer alone that has failed some times: from least to most, each time up to twice as long, less a part by chance.
type pauses struct{ least, most time.Duration }

func (p pauses) after(failed int, dice uint64) time.Duration {
	d := p.most
	if p.least <= p.most>>failed {
		d = p.least << failed
	}
	return d/2 + time.Duration(dice%uint64(d/2+1))
}
