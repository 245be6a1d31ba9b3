package host

import (
	"errors"

	"github.com/synodkit/synod/consensus/internal/wire"
)

// VersionConfig limits the versions of the rules that a replica runs. See Epoch.Version.
type VersionConfig struct {
	// Floor is the version that the replica runs without asking the others. Set it, equally on all
	// replicas, only in a new network.
	Floor uint32
}

// checkUnderVersions accepts a fact of the epoch's version or an older one. A fact of a newer version has
// to wait: its sender may have switched first, but peers of an older release would refuse it.
func checkUnderVersions(check func(Epoch, wire.Fact) error, e Epoch, newest uint32, f wire.Fact) error {
	running, refusal := e.Version, check(e, f)
	for e.Version = 0; refusal != nil && e.Version <= newest; e.Version++ {
		if e.Version == running {
			continue
		}
		if err := check(e, f); err == nil && e.Version < running {
			return nil
		} else if err == nil || errors.Is(err, ErrNotYet) {
			refusal = ErrNotYet
		}
	}
	return refusal
}
