package host

import (
	"errors"
	"fmt"

	"github.com/synodkit/synod/consensus/internal/wire"
)

// VersionConfig says when a replica switches to a newer version of the rules: see Epoch.Version.
//
// Members tell each other, in a session of their own, which version they support and for which they are
// ready. A replica switches once a quorum is ready, and never goes back. With the zero value, every
// replica is ready for Traits.ReadyFor, and the first members of a new network for the newest version.
type VersionConfig struct {
	// Ready asks for a version beyond Traits.ReadyFor. It is stored. Set it only once all members, full
	// nodes and light clients run a program that supports the version.
	Ready uint32 `json:"ready,omitempty"`

	// Ceiling, if set, is the newest version that the replica supports. Set it on all members or
	// on none, since a quorum without it switches, and leaves the others behind.
	Ceiling *uint32 `json:"ceiling,omitempty"`

	// Floor makes the replica run a version without waiting for a quorum. It is for transports that do not
	// run Replica.Sessions. Set it on all replicas.
	Floor uint32 `json:"floor,omitempty"`

	// Slot takes the place of Ready for a block producer without quorums, such as BABE: an existing chain
	// switches to version 1 at this slot. It must be equal on all nodes, and stay set. The host ignores it.
	Slot uint64 `json:"slot,omitempty"`
}

// Limit returns the lesser of Ceiling and a protocol's newest version.
func (c VersionConfig) Limit(newest uint32) uint32 {
	if c.Ceiling != nil {
		return min(*c.Ceiling, newest)
	}
	return newest
}

func (c VersionConfig) validate(protocol string, newest uint32) error {
	switch asked := max(c.Ready, c.Floor); {
	case asked > newest:
		return fmt.Errorf("%w: Versions asks for version %d of the rules, the newest of %s is %d", ErrConfig, asked, protocol, newest)
	case asked > c.Limit(newest):
		return fmt.Errorf("%w: Versions asks for version %d of the rules, the ceiling is %d", ErrConfig, asked, *c.Ceiling)
	}
	return nil
}

// VersionStatus is a replica's view of the versions of the rules.
type VersionStatus struct {
	Running   uint32 `json:"running"`
	Ready     uint32 `json:"ready"`
	Supported uint32 `json:"supported"`
	Seen      uint32 `json:"seen"` // the newest that any member claims to run

	// While Running is below Supported, these are the members that have not stated that they support
	// that version, and that they are ready for it. They are indexes into Status.Members.
	Unsupported []int `json:"unsupported,omitempty"`
	Unready     []int `json:"unready,omitempty"`

	// Silent are those of Unsupported that have stated nothing. They are not connected, or have only version 0.
	Silent []int `json:"silent,omitempty"`

	// Outdated are the members that have stated that they support only versions below Running.
	Outdated []int `json:"outdated,omitempty"`
}

// Advice says in one line what a switch waits for. It is empty if none is pending, or if s is nil.
func (s *VersionStatus) Advice() string {
	switch {
	case s == nil:
	case s.Seen > s.Supported:
		return fmt.Sprintf("a member runs rule version %d, and this one supports %d: upgrade it or raise its ceiling", s.Seen, s.Supported)
	case len(s.Outdated) > 0:
		return fmt.Sprintf("rule version %d is running, and %d of the members do not support it: upgrade them, or found the network "+
			"with a ceiling (--rules-ceiling %d)", s.Running, len(s.Outdated), s.Running-1)
	case s.Running >= s.Supported:
	case len(s.Unsupported) > len(s.Silent):
		return fmt.Sprintf("rule version %d is not yet supported by %d of the members", s.Supported, len(s.Unsupported)-len(s.Silent))
	case len(s.Silent) > 0 && s.Running == 0 && s.Ready > 0: // the members wait for each other, as at a network's first start
	case len(s.Silent) > 0:
		return fmt.Sprintf("%d of the members have not stated whether they support rule version %d: they are down, or have only version 0",
			len(s.Silent), s.Supported)
	default:
		return fmt.Sprintf("all members support rule version %d; it begins once a quorum is ready (not ready: %d)", s.Supported, len(s.Unready))
	}
	return ""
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
