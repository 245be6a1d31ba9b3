package hosted

import (
	"context"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/nodecore"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/stm"
)

// A chain that began on package bftchain keeps that package's rules for ever. They differ in four ways:
//
//  1. An empty batch is valid. Otherwise a DAG would halt beside validators of v0.10.0, or on their stored batches.
//  2. A derived block holds 1 MiB: see node.Engine.BFTChain. Otherwise a node that replays would diverge.
//  3. The application is no host.SlotMerger, which all members must be or none.
//  4. With Traits.Forks, the chain holds only final blocks.

// keepBFTChainRules implements Config.BFTChain. It replaces the application that package node would use.
func keepBFTChainRules(e *node.Engine, cfg *host.Config, blocks *app, traits host.Traits) {
	e.BFTChain = true
	switch {
	case traits.Merges:
		batches := unslottedApp{batchApp: &batchApp{app: blocks}}
		cfg.App, cfg.Work = batches, batches.work
	case traits.Forks:
		cfg.App, e.ExternalFinality, blocks.selectsUndecided = blocks, false, false
	default:
		return // no rule differs, so nodes with and without the setting agree
	}
	e.Name += nodecore.NameSuffix // the store and the peers then refuse a node with the other rules
}

// unslottedApp is the application of a DAG chain that began on package bftchain.
type unslottedApp struct {
	*batchApp
	BatchSlot struct{} // hides the method of host.SlotMerger
}

var _ host.AuthorMerger = unslottedApp{}

// work is host.Config.Work. It counts Idle from the tip's time, and not from the last decision. Mysticeti orders
// a batch two rounds later, so with one round after each pause, the blocks would be three pauses behind the clock.
func (a unslottedApp) work(tx *stm.Tx) bool {
	return a.due(tx, a.Earliest(a.tip(tx).Point.Slot)) && a.Reached(tx, a.NextBlockAt(tx))
}

// Validate accepts the empty payload with which a validator of v0.10.0 rests.
func (a unslottedApp) Validate(ctx context.Context, height uint64, payload []byte) error {
	if len(payload) == 0 {
		return nil
	}
	return a.batchApp.Validate(ctx, height, payload)
}
