//go:build wide

package scenarios

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
)

func TestExpiredArchiveReplaysToAnOldPinAndKeepsIt(t *testing.T) {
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

func TestUselessPinStopsNoNodeWithoutATrustPeriod(t *testing.T) {
	simulate(t, func(w *world) {
		validator := w.newChain(1, 0)[0]
		validator.config.JoinBlockFrom = func(context.Context) (chain.Hash, error) { return chain.Hash{}, errors.New("it is down") }
		w.NoError(validator.start())
		w.sleep(5 * time.Second)
		w.Positive(query(w, validator.Tip).BlockNo)

		validator.stop()
		validator.config.JoinBlockFrom = nil
		validator.config.JoinValidators = chain.Hash{1}
		w.NoError(validator.start())
		validator.reach(20)
	})
}
