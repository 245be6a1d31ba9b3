//go:build wide

package scenarios

import (
	"context"
	"errors"
	"io"
	"os"
	"testing"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/state"
	"github.com/synodkit/synod/store"
)

// savedStates is a database of states.
type savedStates struct {
	byTip       map[chain.Tip]string
	unavailable func(context.Context) error // if set, it answers for Save
}

func (s *savedStates) Save(ctx context.Context, at chain.Tip, text string) error {
	if s.unavailable != nil {
		return s.unavailable(ctx)
	}
	s.byTip[at] = text
	return nil
}

func (s *savedStates) Load(_ context.Context, at chain.Tip) (string, error) {
	if text, ok := s.byTip[at]; ok {
		return text, nil
	}
	return "", os.ErrNotExist
}

func (*savedStates) Release(context.Context, chain.BlockNo) error { return nil }

// nodeWithStates returns a node that has pruned, and is between two saves.
func (w *world) nodeWithStates() (*chainNode, *savedStates) {
	n, states := w.newChain(1, 0)[0], &savedStates{byTip: map[chain.Tip]string{}}
	n.config.States, n.config.Retain = states, 8
	n.engine = hostedEngine(tendermint.Protocol())
	w.NoError(n.start())
	n.reach(42)
	return n, states
}

func TestNodeStopsAfterItsDatabaseOfStates(t *testing.T) {
	for _, unavailable := range []func(context.Context) error{
		func(context.Context) error { return os.ErrClosed },
		func(ctx context.Context) error { return env.Sleep(ctx, time.Hour) }, // the task that writes has ended
	} {
		simulate(t, func(w *world) {
			n, states := w.nodeWithStates()
			states.unavailable = unavailable
			w.NotErrorIs(n.stop(), os.ErrClosed)
			states.unavailable = nil
			w.NoError(n.start())
			n.reach(45)
		})
	}
}

func TestNodeSavesItsStateAtAStop(t *testing.T) {
	simulate(t, func(w *world) {
		n, states := w.nodeWithStates()
		n.stop()
		w.Contains(states.byTip, query(w, n.Tip))
	})
}

func TestLostStatesAreCorruption(t *testing.T) {
	simulate(t, func(w *world) {
		n, states := w.nodeWithStates()
		n.stop()
		clear(states.byTip)
		w.ErrorIs(n.start(), disk.ErrCorrupt)

		empty, err := state.Open(w.ctx, store.NewMemory(), state.Config{})
		w.NoError(err)
		n.config.States = state.States[string]{DB: empty}
		w.ErrorIs(n.start(), disk.ErrCorrupt)
	})
}

func TestRefusedSnapshotIsNoCorruption(t *testing.T) {
	simulate(t, func(w *world) {
		n := w.newChain(1, 0)[0]
		n.config.Retain = 8
		w.NoError(n.start())
		n.reach(40)
		n.stop()
		n.config.Decode = func(io.Reader, chain.Block) (string, error) { return "", errors.ErrUnsupported }
		err := n.start()
		w.ErrorIs(err, errors.ErrUnsupported)
		w.NotErrorIs(err, disk.ErrCorrupt)
	})
}
