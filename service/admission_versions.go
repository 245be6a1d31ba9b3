package service

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/synodkit/synod/service/internal/codec"
	"github.com/synodkit/synod/service/internal/session"
	"github.com/synodkit/synod/stm"
)

// earlierType is the command type of a lower version that this member has run.
type earlierType struct {
	version uint64
	schema  *codec.Schema
}

// loadEarlierTypes reads the command types of the versions that a member may still be running or be
// rolled back to, and adds this program's to the identity.
func (a admission) loadEarlierTypes(ctx context.Context, id *identity) error {
	own := a.group.config.Version
	kept := map[uint64]codec.Description{own: a.commands.Describe()}
	var earlier []earlierType
	versions := slices.Sorted(maps.Keys(id.Commands))
	if len(versions) > 0 && !a.group.traits.Log {
		id.noteFormerType(id.Commands[slices.Max(versions)], kept[own])
	}
	for _, version := range versions {
		if version < id.AppVersion || version >= own {
			continue
		}
		schema, err := id.Commands[version].Schema()
		if err != nil {
			return fmt.Errorf("service: reading the command type of version %d: %w", version, err)
		}
		kept[version], earlier = id.Commands[version], append(earlier, earlierType{version, schema})
	}
	id.Commands = kept
	set(ctx, a.earlier, earlier)
	return nil
}

// checkEarlierTypes refuses a command that needs a version which is not active yet. It would stop a
// member that cannot be asked because it is restarting, and would rule out a rollback.
func (a admission) checkEarlierTypes(ctx context.Context, batch session.Batch) error {
	g := a.group
	check := func(tx *stm.Tx) error {
		for _, t := range a.earlier.Get(tx) {
			for i := 0; i < len(batch.Commands) && t.version >= g.applier.active.Get(tx).version; i++ {
				if err := t.schema.Decode(batch.Commands[i], t.schema.New(), codec.Exact); err != nil {
					return Reject(fmt.Errorf("%s: version %d is not active yet, and version %d cannot decode it: %v", wrongTypeText, g.config.Version, t.version, err))
				}
			}
		}
		return nil
	}
	if len(a.earlier.Load(ctx)) == 0 || peek(ctx, check) == nil {
		return nil
	}
	if err := g.barrier(ctx, longestAttempt(g.config.Timeout, 0)); err != nil { // this member may lag behind the activation
		return withCertainty(err, false)
	}
	return peek(ctx, check)
}
