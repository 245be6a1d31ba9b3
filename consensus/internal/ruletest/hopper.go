package ruletest

import (
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/rule"
)

// HopperShare returns the share of epochs that a participant with a twentieth of the stake gets to lead.
// It owns every second of 40 keys. Each epoch has one height, before which it moves its stake to a key that
// makes it the leader, if there is one.
func HopperShare(leader func(host.Epoch) rule.Peer) float64 {
	const keys, epochs = 40, 400
	var sets []*consensus.Set
	for staked := 1; staked < keys; staked += 2 {
		members := make([]consensus.Member, keys)
		for i := range members {
			members[i] = consensus.Member{ID: consensus.ID(fmt.Sprintf("%02d", i)), Weight: [...]consensus.Weight{95_000, 1}[i%2]}
		}
		members[staked].Weight = 100_000
		set, _ := consensus.NewSet(members...) // they are valid
		sets = append(sets, set)
	}
	led, e := 0.0, host.Epoch{First: 1, Rotation: sets[0].Rotation()}
	for range epochs {
		before := e.Rotation
		e.Number, e.First, e.Applied, e.Seed = e.Number+1, e.First+1, e.First, chain.HashOf(e.Seed[:])
		for _, set := range sets {
			e.Members, e.Rotation = set, before.Change(set)
			if leader(e)%2 == 1 {
				led++
				break
			}
		}
	}
	return led / epochs
}
