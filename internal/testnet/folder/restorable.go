package folder

import (
	"fmt"

	"github.com/synodkit/synod/consensus/host"
)

// What helps a validator that "store restore" cannot bring back alone, because its protocol has no Recover hook.
const (
	logWayBack = "stop ALL members, save the store of the one with the most blocks (store checkpoint), move each db/ aside, " +
		"and run store restore --from <that file> --unsafe-allow-old for each"
	dagWayBack = "run the network without this node, or stop ALL members and either put back a copy of all their folders " +
		"that was made while all were stopped, or begin a new chain with reset"
)

// CheckRestorable returns an error with the remedy unless recovery.Rejoin accepts a checkpoint of a
// protocol. unsafe is its Config.Unsafe.
func CheckRestorable(name string, traits host.Traits, unsafe bool) error {
	switch {
	case traits.Merges && !traits.Recovers:
		return fmt.Errorf("a %s validator cannot be restored from a checkpoint: %s", name, dagWayBack)
	case traits.Log && !traits.Recovers && !unsafe:
		return fmt.Errorf("one %s validator cannot be restored alone: %s", name, logWayBack)
	}
	return nil
}
