package service

import (
	"fmt"
	"slices"

	"github.com/synodkit/synod/stm"
)

// rollout says how far the cluster is from the level that this member supports.
type rollout struct {
	log       bool // the protocol is one
	supported level
	active    *stm.Var[level]
	clock     *stm.Var[uint64] // see applier.clock
	identity  *stm.Var[*identity]
	view      *clusterView
	announced func(*stm.Tx, ID) (_ announcement, current bool) // announcer.announced
}

// ready returns the level that all members have announced. It is zero while one is unreachable.
func (r rollout) ready(tx *stm.Tx) level {
	members, ready := r.view.members(tx), r.supported
	if members == nil {
		return level{}
	}
	for _, m := range members {
		last, current := r.announced(tx, m.ID)
		if !current {
			return level{}
		}
		ready = ready.common(last.supported)
	}
	return ready
}

// behind reports whether this member supports more than the active level.
func (r rollout) behind(tx *stm.Tx) bool {
	return !r.active.Get(tx).covers(r.supported)
}

// founding reports whether this member has founded the cluster, and knows of no command since.
func (r rollout) founding(tx *stm.Tx) bool {
	return r.clock.Get(tx) < r.foundingEnd(tx)
}

// foundingEnd returns identity.FirstIndex. It returns 0 if the cluster has started and this member has
// been upgraded since, because an upgrade needs all members even if there has been no command.
func (r rollout) foundingEnd(tx *stm.Tx) uint64 {
	id := r.identity.Get(tx)
	if r.supported != (level{id.FirstFormat, id.FirstVersion}) && r.active.Get(tx).sparse() && !r.mustSkip(tx) {
		return 0
	}
	return id.FirstIndex
}

// mustSkip reports whether a restored log has yet to raise its index; see restoreSkip. Under the other protocols
// the skip is part of restoring the seed.
func (r rollout) mustSkip(tx *stm.Tx) bool {
	id := r.identity.Get(tx)
	return r.log && id.Genesis.Skip > 0 && r.clock.Get(tx) < id.indexFloor()
}

// waitsFor describes the members that hold back this one's level, or returns "".
func (r rollout) waitsFor(tx *stm.Tx) string {
	own := r.supported
	if !r.behind(tx) {
		return ""
	}
	ids := slices.DeleteFunc(idsOf(r.view.members(tx)), func(id ID) bool {
		last, current := r.announced(tx, id)
		return current && last.supported.covers(own)
	})
	if len(ids) == 0 {
		return ""
	}
	return fmt.Sprintf("version %d in format %d is not active until %v run it or are removed", own.version, own.format, ids)
}
