package host

import (
	"context"
	"slices"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// witnessedKept bounds how long a witnessedSnapshot holds up pruning. No newer one may ever come, since the
// members' states may differ from then on. It is also how long a peer's request for an offer counts.
const witnessedKept = time.Minute

// witnessedSnapshot is the newest of this replica's snapshots that other members with the weight of Traits.Witness
// have offered. The replica keeps it, with those offers, for a peer that reaches too few members. Offers are
// collected about once a second, and in that time a fast chain replaces all snapshots that they name.
type witnessedSnapshot struct {
	name   snapshot.Name
	offers map[consensus.ID]keptOffer // never changed
	until  time.Duration              // on the monotonic clock
}

// witnessed returns the witnessedSnapshot, after it has looked for a newer one in own. The result is zero if
// there is none, or if its time is over.
func (s *snapshotExchange) witnessed(ctx context.Context, own []snapshot.Name) witnessedSnapshot {
	all, members, now := s.signed.all.Load(ctx), s.gossip.members.Load(ctx), env.ClockOf(ctx).Elapsed()
	if len(all) == 0 || members == nil {
		return witnessedSnapshot{}
	}
	enough := s.family.traits.Witness(members.Total())
	return stm.Peek(ctx, func(tx *stm.Tx) witnessedSnapshot {
		kept := s.signed.witnessed.Get(tx)
		for _, name := range slices.Backward(own) {
			if name.Index > kept.name.Index && offeredWeight(members, all, name) >= enough {
				kept = witnessedSnapshot{name, all, now + witnessedKept}
				s.signed.witnessed.Set(tx, kept)
			}
		}
		if now >= kept.until {
			return witnessedSnapshot{}
		}
		return kept
	})
}

func offeredWeight(members *consensus.Set, offers map[consensus.ID]keptOffer, name snapshot.Name) (weight consensus.Weight) {
	for _, m := range members.Members() {
		if slices.Contains(offers[m.ID].names, name) {
			weight += m.Weight
		}
	}
	return weight
}

// pinWitnessed returns the stored witnessedSnapshot, which the caller must release, or nil. That snapshot keeps
// the decisions after it beyond Config.Keep, so it stays only while a peer needs one. Such a peer asks again.
func (s *snapshotExchange) pinWitnessed(ctx context.Context, k *snapshot.Keeper) *snapshot.Snapshot {
	if !s.config.CompareSnapshots || env.ClockOf(ctx).Elapsed() >= s.signed.neededUntil.Load(ctx) {
		return nil
	}
	height := s.witnessed(ctx, stm.Peek(ctx, k.List)).name.Index
	return stm.Peek(ctx, func(tx *stm.Tx) *snapshot.Snapshot { return k.Pin(tx, height, height) })
}
