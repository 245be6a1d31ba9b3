package ownguard

import (
	"bytes"
	"sync"
)

// ProbeKey is a key that no store holds.
const ProbeKey = "recovery/probe"

// Marks belongs to an open store, and so ends with it. It is safe for concurrent use. The zero value is ready.
type Marks struct{ guarded sync.Map }

// Explain returns the store's error for a missing key. If that key is the probe, the result is a [Place] too.
func (m *Marks) Explain(key []byte, notFound error) error {
	before, after, isProbe := bytes.Cut(key, []byte(ProbeKey))
	if !isProbe {
		return notFound
	}
	return Place{Affix: string(before) + string(after), marks: m, notFound: notFound}
}

// Place is the keys of an open store that a Store value uses.
type Place struct {
	// Affix is what the wrappers add to a key. For store.Under, that is its prefix.
	Affix string

	marks    *Marks
	notFound error
}

// Error returns the text of the store's own error.
func (p Place) Error() string { return p.notFound.Error() }

// Unwrap keeps the probe an ordinary read of a missing key for the wrappers.
func (p Place) Unwrap() error { return p.notFound }

// Mark notes that the program guards the place.
func (p Place) Mark() { p.marks.guarded.Store(p.Affix, true) }

// IsMarked reports whether [Place.Mark] was called for the same place.
func (p Place) IsMarked() bool {
	_, marked := p.marks.guarded.Load(p.Affix)
	return marked
}
