package rule

import (
	"encoding/binary"
	"slices"
)

// A label names a transition of the state it leaves: a process (or, beyond them, the surroundings), what it does, and a
// binding or message.
const (
	procShift = 26
	ruleShift = 16
	lowMask   = 1<<ruleShift - 1
	ruleMask  = 1<<(procShift-ruleShift) - 1
	doCrash   = ruleMask - iota
	doSync
	doHear
	doTurn    // a turn without a message, or the end of an open one
	doExpire  // a timer expires although no rule has asked
	doUnstart // back to before the first turns
	rulesMax
)

func label(proc, rule, i int) uint32 { return uint32(proc<<procShift | rule<<ruleShift | i) }

func parts(l uint32) (proc, rule, i int) {
	return int(l >> procShift), int(l >> ruleShift & ruleMask), int(l & lowMask)
}

// firstVariant is above the labels of every process and move.
const firstVariant = 33 << procShift

// variants gives labels to the steps in which some choice took another than its first option.
type variants struct {
	labels map[string]uint32
	steps  []variant
	key    []byte
}

type variant struct {
	label uint32
	path  []choice
}

func (v *variants) name(l uint32, path []choice) uint32 {
	for len(path) > 0 && path[len(path)-1].taken == 0 {
		path = path[:len(path)-1]
	}
	if len(path) == 0 {
		return l
	}
	v.key = binary.LittleEndian.AppendUint32(v.key[:0], l)
	for _, c := range path {
		v.key = binary.LittleEndian.AppendUint16(v.key, c.taken)
	}
	named, ok := v.labels[string(v.key)]
	if !ok {
		named = firstVariant + uint32(len(v.steps))
		v.labels[string(v.key)] = named
		v.steps = append(v.steps, variant{l, slices.Clone(path)})
	}
	return named
}

func (v *variants) resolve(l uint32) (uint32, []choice) {
	if l < firstVariant {
		return l, nil
	}
	s := v.steps[l-firstVariant]
	return s.label, slices.Clone(s.path)
}

func (m *machine) Actor(l uint32) (Peer, bool) {
	plain, _ := m.variants.resolve(l)
	pi, ri, _ := parts(plain)
	if pi == len(m.procs) || ri == doCrash {
		return 0, false
	}
	return m.world.Peers[pi], true
}
