package healing

import (
	"context"
	"time"

	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/registry"
)

const (
	guarded        = 1 // the validator that has a guard
	generationFile = "generation"
)

// guardStore opens a guard as a program does, since a node opens its own only for a store in a real directory.
func (n *honestNetwork) guardStore(ctx context.Context, s *registry.Scope, i int, cfg config) error {
	if i != guarded {
		return nil
	}
	if err := cfg.Engine.InitStore(ctx, cfg.Store, cfg.Genesis); err != nil {
		return err
	}
	guard, err := recovery.OpenGuard(n.generations.Mount(ctx), generationFile, cfg.Store, n.At[i].Key.Public())
	if err != nil {
		return err
	}
	s.Go("guard", guard.Run)
	return nil
}

// deleteGeneration restarts a validator without its generation file, and then with the file that it has made anew.
func (n *honestNetwork) deleteGeneration() {
	oneOf(n.rand, n.Crash, n.Stop)(guarded)
	n.Contains(n.generations, generationFile)
	clear(n.generations)
	n.Start(guarded)
	n.pay(n.All()...)
	n.Contains(n.generations, generationFile)
	n.bounce(guarded)
}

// requireFormerStoreRefused deletes the file to start the validator on an empty store, and then puts
// the former store back. It ends the network, since nobody may hear what the empty store signs.
func (n *honestNetwork) requireFormerStoreRefused() {
	n.Stop(n.All()...)
	clear(n.signed)
	former := n.At[guarded].Disk

	clear(n.generations)
	n.Wipe(guarded)
	n.Start(guarded)
	n.At[guarded].MayFail = true // a new node may be late, which it finds after its guard has opened
	n.Sleep(time.Second)
	n.Crash(guarded)
	n.Contains(n.generations, generationFile)

	n.At[guarded].Disk = former
	n.Start(guarded)
	n.ErrorIs(n.Ended(guarded), recovery.ErrStale)
}
