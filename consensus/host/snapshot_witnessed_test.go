package host

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

func TestWitnessedSnapshotStaysUntilANewerOneOrItsTimeIsOver(t *testing.T) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		s, k := surveyingExchange(t), memoryKeeper(t)
		s.config.CompareSnapshots, s.gossip = true, new(newGossipState("test", 1))
		s.gossip.members.Store(ctx, s.trusted(ctx))
		saver, _ := onDemandSaver(t, new(countedView))
		saver.shared, saver.exchange, saver.every = k, s, 1

		own := func() []snapshot.Name { return stm.Peek(ctx, k.List) }
		save := func(heights ...uint64) (kept []uint64) {
			for _, height := range heights {
				assert.NoError(t, k.Save(ctx, height, nil, SnapshotBytes("state")))
				_, err := saver.retain(ctx, height, true)
				assert.NoError(t, err)
			}
			for _, name := range own() {
				kept = append(kept, name.Index)
			}
			return kept
		}
		offerNewest := func(raw string, members ...consensus.ID) {
			all, names := map[consensus.ID]keptOffer{}, own()
			for _, member := range members {
				all[member] = keptOffer{raw: []byte(raw), names: names[len(names)-1:]}
			}
			s.signed.all.Store(ctx, all)
		}
		relayed := func(purpose offerRequest) string { return string(s.relay(ctx, purpose, own())) }

		save(1)
		offerNewest("of 1", "a", "b")
		assert.Equal(t, "of 1", relayed(offerToFetch))
		assert.Equal(t, []uint64{1, 3, 4}, save(2, 3, 4))

		offerNewest("of 4", "a")
		assert.Equal(t, "of 1", relayed(offerToFetch))
		assert.Equal(t, "of 4", relayed(offerToCompare))
		assert.Equal(t, []uint64{1, 5, 6}, save(5, 6), "one member is no witness")

		offerNewest("of 6", "a", "c")
		assert.Equal(t, []uint64{6, 8, 9}, save(7, 8, 9))
		assert.Equal(t, "of 6", relayed(offerToFetch))

		assert.NoError(t, env.Sleep(ctx, witnessedKept+time.Second))
		relayed(offerToFetch)
		assert.Equal(t, []uint64{9, 10}, save(10))

		assert.NoError(t, env.Sleep(ctx, witnessedKept))
		offerNewest("of 10", "a", "b")
		assert.Equal(t, "of 10", relayed(offerToCompare))
		assert.Equal(t, []uint64{12, 13}, save(11, 12, 13), "no peer needs a snapshot")
		return nil
	}).Err)
}
