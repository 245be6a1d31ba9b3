package service

import (
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim/simdisk"
)

// A single voter waits for nobody, so its rounds can outrun its disk.
func TestSingleVoterDecidesFewBlocksPerRequest(t *testing.T) {
	const requests, blocksMax = 5, 4
	forProtocols(t, []string{"jolteon", "icc", "mysticeti"}, func(t *testing.T, p host.Protocol) {
		simulate(t, 1, p, func(w *world) {
			m := w.newMember()
			m.config.Peers = addressesOf(m)
			m.disks[0] = simdisk.New(simdisk.Config{SyncTime: 10 * time.Millisecond})
			w.NoError(m.start())
			w.Equal(1, w.add(m.Client, 1))
			w.NoError(env.Sleep(w.ctx, 2*time.Second))
			before := m.status().Applied
			for i := range requests {
				w.Equal(i+2, w.add(m.Client, 1))
			}
			w.NoError(env.Sleep(w.ctx, 2*time.Second))
			w.LessOrEqual(m.status().Applied-before, uint64(requests*blocksMax))
		})
	})
}
