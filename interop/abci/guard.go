package abci

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/durable"
	"github.com/synodkit/synod/internal/origin"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/node/health"
	"github.com/synodkit/synod/store"
)

const generationKind health.Kind = "generation_file"

// storeGuard keeps a validator from voting with an older copy of its store, and begins a new era.
type storeGuard struct {
	config   *Config
	identity *storeIdentity
	view     *blockstore.View
}

// open refuses a store that is older than Config.GenerationFile says, unless Config.VoteFrom lies
// beyond that store or Config.Era is new. Without such a file it returns nil.
func (g *storeGuard) open(ctx context.Context) (*process.Guard, error) {
	newEra, err := g.beginEra(ctx)
	if err != nil || g.config.GenerationFile == "" {
		return nil, err
	}
	c := process.GuardConfig{
		File: g.config.GenerationFile, Store: g.config.Store, Key: process.ValidatorKey(g.config.Key.Public()),
		Due: g.mayVote, // a full node may start from any copy
	}
	guard, stale := process.OpenGuard(ctx, c)
	if !errors.Is(stale, process.ErrStale) {
		return guard, stale
	}
	c.Due = nil // the next start must accept this store, although the key may have no power in it yet
	if newEra {
		return process.ReplaceGuard(ctx, c)
	}
	tip, _, err := g.identity.loadTip()
	if err != nil {
		return nil, err
	}
	if g.config.VoteFrom <= tip.Decision {
		return nil, fmt.Errorf("%w; put back the store that the node last ran with, or start with VoteFrom (--vote-from) well above "+
			"the network's last decision; if all nodes go back to copies of one height, start each with the same new Era (--era); "+
			"%s; otherwise delete it only to begin a new chain", stale, process.CopiedInRemedy)
	}
	// The host stores VoteFrom too, but only after the guard has made this store the newest.
	self := g.config.Key.Public()
	if err := host.Abstain(ctx, g.config.Protocol, g.config.Store, consensus.ID(self[:]), g.config.VoteFrom); err != nil {
		return nil, err
	}
	return process.ReplaceGuard(ctx, c)
}

// mayVote reports whether the node's key is a validator of the last block or of the next two.
func (g *storeGuard) mayVote(ctx context.Context) bool {
	s, key := g.view.Load(ctx), g.config.Key.Public()
	return max(s.Last.Power(key), s.Validators.Power(key), s.Next.Power(key)) > 0
}

// checkFile returns a warning if the directory of Config.GenerationFile cannot be written. A full node would
// otherwise learn that only by stopping, when its key has power and the chain may need it.
func (g *storeGuard) checkFile() health.Condition {
	dir, name := filepath.Split(g.config.GenerationFile)
	probe := filepath.Join(dir, durable.TempPrefix+name)
	err := durable.Update(probe, nil) // as the guard writes, which also needs a directory that can be synced
	_ = os.Remove(probe)              // an empty file that stays behind does no harm
	if err == nil {
		return health.Condition{}
	}
	return health.Condition{
		Kind: generationKind, Warning: true,
		Cause:  fmt.Sprintf("the node cannot write its generation file, so it will stop two minutes after its key gets power: %v", err),
		Remedy: "make that directory readable and writable, or name another file with GenerationFile (--generation-file); then restart the node",
	}
}

// beginEra moves the store into Config.Era. It reports whether the generation file has yet to learn of
// that era, in which case an older store is no mistake.
func (g *storeGuard) beginEra(ctx context.Context) (unused bool, _ error) {
	c := g.config
	if c.Era == 0 {
		return false, nil
	}
	stored, err1 := host.StoredEra(c.Store)
	used, _, err2 := process.UsedEra(ctx, c.GenerationFile)
	if err := errors.Join(err1, err2); err != nil {
		return false, err
	}
	switch {
	case c.Era <= stored:
		return c.Era == stored && c.Era > used, nil
	case c.Era <= used:
		return false, fmt.Errorf("%w: Era (--era) is %d, and this node has already run in era %d", host.ErrEra, c.Era, used)
	}
	tip, _, err := g.identity.loadTip() // a refused store must stay as it is
	if err != nil {
		return false, err
	}
	// The refused block must go before the era begins, or a crash would keep it. An era that the protocol
	// rejects must not cost that block, so it is tried on an empty store first.
	if err := g.restartOn(ctx, store.NewMemory()); err != nil {
		return false, err
	}
	if err := forgetRefusedBlock(ctx, c.Store, tip); err != nil {
		return false, err
	}
	if err := g.restartOn(ctx, c.Store); err != nil || c.StateSync { // a node that takes a snapshot leaves its own blocks behind
		return true, err
	}
	begun := origin.Origin{Era: c.Era, Height: uint64(tip.Height), Hash: cmp.Or(tip.Hash, g.identity.genesis.Hash)}
	return true, begun.Save(ctx, c.Store)
}

// restartOn makes the next replica on a store run in Config.Era.
func (g *storeGuard) restartOn(ctx context.Context, st store.Store) error {
	self := g.config.Key.Public()
	_, err := host.Recover(ctx, g.config.Protocol, host.RecoverConfig{Store: st, Self: consensus.ID(self[:]), Restart: true, Era: g.config.Era})
	return err
}
