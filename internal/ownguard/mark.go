package ownguard

import "sync/atomic"

// Mark is safe for concurrent use. Its zero value is not set.
type Mark struct{ set atomic.Bool }

func (m *Mark) ownGuardMark() *Mark { return m }

type marked interface{ ownGuardMark() *Mark }

// Set marks a store.
func Set(store any) {
	if st, ok := store.(marked); ok {
		st.ownGuardMark().set.Store(true)
	}
}

// IsSet reports whether [Set] has marked a store.
func IsSet(store any) bool {
	st, ok := store.(marked)
	return ok && st.ownGuardMark().set.Load()
}
