package service

import (
	"context"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/snowman"
	"github.com/synodkit/synod/internal/long"
)

// The pending blocks commit to states below the snapshot, and cannot be accepted without the member that fetches it.
func TestMemberVotesOnPipelinedBlocksAfterASnapshot(t *testing.T) {
	long.SkipUnlessWide(t)
	for seed := range long.N(1, 12) {
		simulate(t, uint64(seed), snowman.Protocol(), func(w *world) {
			members := w.cluster()
			members[6].crash()
			for i := 0; members[0].status().Applied < 12; i++ {
				w.scope.Go("request", func(ctx context.Context) error {
					_, _ = members[i%5].Propose(ctx, increment{Name: "load"}) // the script may end first
					return nil
				})
				w.sleep(20 * time.Millisecond)
			}
			members[5].crash()
			w.sleep(time.Second)
			w.NoError(members[6].start())
			w.NoError(w.within(time.Minute, members[0].Barrier))
		})
	}
}
