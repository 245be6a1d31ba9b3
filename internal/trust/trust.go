package trust

import (
	"context"
	"slices"
)

// HeavyMin returns the least weight of a heavy validator, which is at least 1. The weights of all
// validators together must fit a uint64.
func HeavyMin[V any](validators []V, weightOf func(V) uint64) uint64 {
	weights := make([]uint64, len(validators))
	for i, v := range validators {
		weights[i] = weightOf(v)
	}
	return heavyMin(weights)
}

func heavyMin(weights []uint64) uint64 {
	var total uint64
	for _, w := range weights {
		total += w
	}
	slices.Sort(weights)
	var lighter uint64
	for _, w := range weights {
		lighter += w
		if lighter > (total-1)/3 { // the rest is no quorum
			return w
		}
	}
	return 1
}

// Class is a kind of peer. No class waits for a lower one, or shares a limit with it.
type Class uint8

// The classes, lowest first.
const (
	Public  Class = iota
	Light         // a light validator, or a former one of the genesis
	Trusted       // a heavy validator or a configured peer
	Classes
)

// Of returns the class of a peer that is essential or trusted as in p2p.Conn.
func Of(essential, trusted bool) Class {
	switch {
	case trusted:
		return Trusted
	case essential:
		return Light
	}
	return Public
}

// Conn is a p2p.Conn.
type Conn interface {
	IsEssential(context.Context) bool
	IsTrusted(context.Context) bool
}

// OfConn returns the present class of a session's peer.
func OfConn(ctx context.Context, c Conn) Class { return Of(c.IsEssential(ctx), c.IsTrusted(ctx)) }
