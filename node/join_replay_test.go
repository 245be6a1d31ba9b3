package node

import (
	"testing"

	"github.com/synodkit/synod/p2p"
)

// A sentry that is upgraded during its replay finds what v0.6.0 has stored.
func TestReplayRecordKeepsItsBytes(t *testing.T) {
	runRig(t, func(r *rig) {
		cfg := r.open().cfg
		cfg.PrivatePeers = []p2p.PeerID{"validator"}
		for _, c := range []struct {
			record replay
			stored string
		}{
			{replay{until: 0x0102}, "\x00\x00\x00\x00\x00\x00\x01\x02"},
			{replay{until: 0x0102, refused: true}, "\x00\x00\x00\x00\x00\x00\x01\x02\x01"},
		} {
			r.NoError(cfg.recordReplay(r.ctx, c.record))
			raw, err := cfg.Store.Get([]byte("node/replay"))
			r.NoError(err)
			r.Equal(c.stored, string(raw))
			r.Equal(c.record, cfg.recordedReplay())
		}
	})
}
