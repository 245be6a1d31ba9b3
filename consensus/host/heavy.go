package host

import (
	"context"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/trust"
)

// lightMembers returns the members that the others outweigh with a quorum. Their seats may be cheap.
func lightMembers(members *consensus.Set) map[consensus.ID]bool {
	all := members.Members()
	least := trust.HeavyMin(all, func(m consensus.Member) uint64 { return uint64(m.Weight) })
	light := map[consensus.ID]bool{}
	for _, m := range all {
		if uint64(m.Weight) < least {
			light[m.ID] = true
		}
	}
	return light
}

// heavyFirst returns the members other than self in random order, but the light ones last.
func heavyFirst(ctx context.Context, members *consensus.Set, light map[consensus.ID]bool, self consensus.ID) []consensus.ID {
	var first, last []consensus.ID
	for _, i := range env.Rand(ctx).Perm(members.Len()) {
		switch id := members.At(i).ID; {
		case id == self:
		case light[id]:
			last = append(last, id)
		default:
			first = append(first, id)
		}
	}
	return slices.Concat(first, last)
}

// withOneLight returns a copy of sources with only the first of the light ones.
func withOneLight(sources []consensus.ID, light map[consensus.ID]bool) []consensus.ID {
	first := slices.IndexFunc(sources, func(id consensus.ID) bool { return light[id] })
	return slices.DeleteFunc(slices.Clone(sources), func(id consensus.ID) bool { return light[id] && id != sources[first] })
}
