package blockfetch

import "time"

// lastAnswer is what became of a peer's last request. The zero value is that of a new peer.
type lastAnswer struct {
	delivered  bool
	declinedAt time.Time
}

// So many peers must be late with a body before speed stops deciding whom to ask.
const (
	provenFirstAfter = 2 // since a short round trip is no proof of anything
	oldestFirstAfter = 4 // among unproven peers, so that reconnecting earns no further turn
)

// compareReliability is negative if a is to be asked before b whatever their speed, and positive for the
// reverse. Peers that have declined lately come last, and take turns.
func (d *decision) compareReliability(a, b *offer, late int) int {
	switch {
	case a.last.declinedLately(d.now) || b.last.declinedLately(d.now):
		return a.last.declinedAt.Compare(b.last.declinedAt)
	case late >= oldestFirstAfter && !a.last.delivered && !b.last.delivered:
		return a.opened.Compare(b.opened)
	case late < provenFirstAfter || a.last.delivered == b.last.delivered:
		return 0
	case a.last.delivered:
		return -1
	}
	return 1
}

func (a lastAnswer) declinedLately(now time.Time) bool {
	return !a.declinedAt.IsZero() && now.Sub(a.declinedAt) <= linkFor
}
