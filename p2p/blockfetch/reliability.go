package blockfetch

import "time"

// lastAnswer is what became of a peer's last request. The zero value is that of a new peer.
type lastAnswer struct {
	delivered  bool
	declinedAt time.Time
}

// compareReliability is negative if a is to be asked before b whatever their speed, and positive for the
// reverse. Peers that have declined lately come last, and take turns. If urgent is set, peers that have
// delivered come first, since a short round trip is no proof of anything.
func (d *decision) compareReliability(a, b lastAnswer, urgent bool) int {
	switch {
	case a.declinedLately(d.now) || b.declinedLately(d.now):
		return a.declinedAt.Compare(b.declinedAt)
	case !urgent || a.delivered == b.delivered:
		return 0
	case a.delivered:
		return -1
	}
	return 1
}

func (a lastAnswer) declinedLately(now time.Time) bool {
	return !a.declinedAt.IsZero() && now.Sub(a.declinedAt) <= linkFor
}
