package liar

import (
	"fmt"
	"reflect"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/internal/hosttap"
)

const (
	rememberedMax = 4096
	pairsMax      = 16
)

// Memory holds the newest facts that the liars of a run have heard, across restarts, restores and switches of
// the rules. The zero value is empty.
type Memory struct {
	// Pairs are the newest facts of one member that differ for the same slot, in any epoch.
	Pairs []Pair

	facts   []hosttap.Message
	byPlace map[string]hosttap.Message
}

// Pair may look like evidence against a member.
type Pair struct {
	Against       consensus.ID
	First, Second []byte
}

func placeOf(f hosttap.Message) string {
	return fmt.Sprintf("%x %d %d %#v", string(f.Origin), f.Author, f.Pool, f.Slot)
}

func (m *Memory) add(f hosttap.Message) {
	if m.byPlace == nil {
		m.byPlace = map[string]hosttap.Message{}
	}
	f.Bodies = nil
	place := placeOf(f)
	if old, ok := m.byPlace[place]; ok && !reflect.DeepEqual(old.Value, f.Value) {
		m.Pairs = append(m.Pairs[len(m.Pairs)/pairsMax:], Pair{f.Origin, old.Raw, f.Raw})
	}
	if len(m.facts) == rememberedMax {
		delete(m.byPlace, placeOf(m.facts[0]))
		m.facts = m.facts[1:]
	}
	m.byPlace[place] = f
	m.facts = append(m.facts, f)
}
