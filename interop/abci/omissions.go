package abci

import "math/bits"

const (
	// omissionsMax is how many of the last omissionsWindow blocks may leave out signatures or evidence.
	omissionsMax    = 3
	omissionsWindow = 16

	// omissionCost and omissionsMax cancel out at that rate.
	omissionCost = omissionsWindow - omissionsMax
	debtMax      = omissionsWindow * omissionCost
)

// omissions counts the blocks that lack what this node would have put into them. The host looks at it only
// now and then, so the recent blocks are not enough: a leader could omit a signature from a long
// burst of blocks, and end it with a few complete ones.
type omissions struct {
	recent uint16 // a bit for each block of the window
	leader int
	debt   int // of that leader: what it has omitted beyond the allowed rate
}

// after counts a block. leader is negative if it is not known.
func (o omissions) after(leader int, omits bool) omissions {
	if leader >= 0 && leader != o.leader {
		o.leader, o.debt = leader, 0
	}
	o.recent <<= 1
	if omits {
		o.recent |= 1
		o.debt += omissionCost
	} else {
		o.debt = max(o.debt-omissionsMax, 0)
	}
	return o
}

// excessive reports whether the leader owes an end to them.
func (o omissions) excessive() bool {
	return bits.OnesCount16(o.recent) > omissionsMax || o.debt > debtMax
}
