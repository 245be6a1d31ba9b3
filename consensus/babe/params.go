package babe

import (
	"cmp"
	"fmt"

	"github.com/synodkit/synod/chain"
)

// Params must be the same on all nodes of a network. Zero fields take their defaults.
type Params struct {
	// PrimaryPerMille is the BABE constant c: how many of 1,000 slots have a primary author, at most
	// 900. The default is 250.
	PrimaryPerMille uint64
	// EpochSlots is the length of an epoch. The default is 2,400.
	EpochSlots chain.Slot
	// PrimaryOnly turns secondary slots off.
	PrimaryOnly bool

	// FirstVersion is the version of the rules, 0 or 1, that a Signer gives block 1. Later blocks inherit
	// the version of their parent, so nodes may differ in this field.
	FirstVersion uint32
	// UpgradeSlot, if positive, is the slot from which a chain that began with version 0 has version 1.
	UpgradeSlot chain.Slot
}

// NewestVersion is the newest version of the rules.
const NewestVersion = 1

const primaryMax = 900

func (p Params) withDefaults() Params {
	p.PrimaryPerMille, p.EpochSlots = cmp.Or(p.PrimaryPerMille, 250), cmp.Or(p.EpochSlots, 2400)
	return p
}

// Name returns "babe" for the defaults, and otherwise adds a digest of the parameters. Handshakes and
// stores compare it. It does not depend on the versions.
func (p Params) Name() string {
	p.FirstVersion, p.UpgradeSlot = 0, 0
	if p = p.withDefaults(); p == (Params{}).withDefaults() {
		return "babe"
	}
	digest := chain.HashOf(fmt.Append(nil, p.PrimaryPerMille, uint64(p.EpochSlots), p.PrimaryOnly))
	return fmt.Sprintf("babe-%x", digest[:4])
}
