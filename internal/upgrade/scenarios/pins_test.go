//go:build !release_0b917c6 && !release_b2de3a6

package scenarios

import (
	"errors"
	"testing"
	"time"
)

func TestExpiredArchiveReplaysToAnOldPinAndKeepsIt(t *testing.T) {
	passesOn(t, v030)
	simulate(t, func(w *world) {
		nodes := w.newChain(1, 1)
		validator, archive := nodes[0], nodes[1]
		archive.config.Dial = []string{validator.name}
		w.NoError(errors.Join(validator.start(), archive.start()))
		archive.reach(6)
		archive.stop()
		validator.reach(20)
		for _, n := range nodes {
			n.config.JoinBlock = query(w, validator.Tip).Point.Hash
			n.config.CatchUp.TrustPeriod = 20 * time.Second
		}
		validator.reach(60)
		w.NoError(archive.start())
		archive.reach(65)
		w.Zero(query(w, archive.Chain().Base).BlockNo)

		validator.stop()
		archive.stop()
		w.sleep(time.Hour)
		w.NoError(errors.Join(validator.start(), archive.start()))
		archive.reach(70)
	})
}
