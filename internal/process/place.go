package process

import (
	"errors"

	"github.com/synodkit/synod/internal/ownguard"
	"github.com/synodkit/synod/store"
)

// placeOf returns the keys of a Pebble store that st uses. found is false for any other store, and if a wrapper hides them.
func placeOf(st store.Store) (place ownguard.Place, found bool, _ error) {
	if DiskOf(st).Dir == "" {
		return place, false, nil
	}
	_, err := st.Get([]byte(ownguard.ProbeKey))
	if err != nil && !errors.Is(err, store.ErrNotFound) {
		return place, false, err
	}
	place, found = errors.AsType[ownguard.Place](err)
	return place, found, nil
}

// MarkOwnGuard notes that the program guards st itself, so that a node on the same keys adds no second guard.
func MarkOwnGuard(st store.Store) {
	if place, found, _ := placeOf(st); found { // a store that cannot be read fails its node's start
		place.Mark()
	}
}

// HasOwnGuard reports whether [MarkOwnGuard] has marked the keys of st, with or without its wrappers.
func HasOwnGuard(st store.Store) bool {
	place, found, _ := placeOf(st)
	return found && place.IsMarked()
}
