package sim

import (
	"hash/fnv"

	"github.com/synodkit/synod/internal/seam"
)

// hash runs over everything that happens, in order.
type hash uint64

const hashStart hash = 14695981039346656037

// Tags tell apart what is mixed in.
const (
	tagStep = iota + 1
	tagTime
	tagEffect
	tagBlocked
	tagChoice
	tagFault
	tagSpawn
	tagJoin
	tagCrash
	tagPause
)

func (h *hash) mix(xs ...uint64) {
	for _, x := range xs {
		y := (uint64(*h) ^ x) * 0x9E3779B97F4A7C15
		*h = hash(y ^ y>>29)
	}
}

func (h *hash) effect(x *seam.Effect) {
	tag := uint64(tagEffect)
	if x.Blocked {
		tag = tagBlocked
	}
	h.mix(tag | uint64(len(x.Reads))<<8 | uint64(len(x.Writes))<<36)
	for _, id := range x.Reads {
		h.mix(uint64(id))
	}
	for _, id := range x.Writes {
		h.mix(uint64(id))
	}
}

func hashOf(s string) uint64 {
	f := fnv.New64a()
	f.Write([]byte(s))
	return f.Sum64()
}
