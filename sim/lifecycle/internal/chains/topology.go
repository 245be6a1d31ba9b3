package chains

// topology says which machines dial each other in a network with guests.
type topology string

const (
	mesh     topology = ""
	relays   topology = "relays"   // each genesis validator dials one of two full nodes, and guests reach all nodes
	sentries topology = "sentries" // the same, but guests reach only full nodes
)

const sentryCount = 2

// dials reports whether a machine has another among its configured peers.
func (w *network) dials(m, other *member) bool {
	if w.comparison != nil && !other.wanted { // the script needs no spare machines
		return false
	}
	if isGuest(m.Address()) {
		return w.topology != sentries || w.isFullNode(other)
	}
	low, high := min(m.index, other.index), max(m.index, other.index)
	if w.topology == mesh || low >= w.validators || high < w.validators && w.protocol.needsLinks {
		return w.linked(m, other)
	}
	return high == w.validators+low%sentryCount
}
