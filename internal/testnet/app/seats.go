package app

import (
	"sort"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/stm"
)

// lookAheadMax is the number of slots after which a ledger is taken to have no further epoch. A ledger may
// walk through them all. The price is that a longer epoch than half of this may lack its upcoming validators.
const lookAheadMax = 1 << 22

// Seats returns the validators at the tip, those that will follow them, and those of the genesis that have left.
func (n *Node) Seats(tx *stm.Tx) api.Seats {
	current := n.Core.Epoch(tx)
	var former []ledger.Validator
	for _, v := range ledger.GenesisEpoch(n.cfg.Genesis).Validators {
		if current.WeightOf(v.Key) == 0 {
			former = append(former, ledger.Validator{Key: v.Key})
		}
	}
	upcoming := n.states.upcoming(tx)
	seats := api.Seats{Current: n.Validators(tx), Upcoming: n.named(upcoming.Validators), Former: n.named(former)}
	if !upcoming.SameSet(current) {
		seats.UpcomingEpoch = upcoming.Number
	}
	return seats
}

// epochAfterNext returns an epoch in which the changes up to a slot are in effect. The next one may
// have been settled before them. Only the ledger knows the length of an epoch, and its work may grow
// with the distance, so the distance doubles until it is enough. If the set changes, the result is
// the first epoch that has the new one.
func epochAfterNext(tip chain.Slot, epochAt func(chain.Slot) ledger.Epoch) ledger.Epoch {
	current := epochAt(tip)
	later := current
	var distance chain.Slot
	for ahead := chain.Slot(1); ahead <= lookAheadMax && later.Number < current.Number+2; ahead *= 2 {
		later, distance = epochAt(tip+ahead), ahead
	}
	if later.SameSet(current) {
		return later
	}
	first := sort.Search(int(distance), func(ahead int) bool { return epochAt(tip + chain.Slot(ahead)).SameSet(later) })
	return epochAt(tip + chain.Slot(first))
}
