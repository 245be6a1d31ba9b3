package service

import (
	"context"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/smartbft"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// wrongResults stores what storing does, but returns other results.
type wrongResults struct{ mapMachine[string, string] }

func (m wrongResults) Apply(ctx context.Context, index uint64, key string) (receipt, error) {
	return m.mapMachine.Apply(ctx, index+1, key)
}

func openWrongResults(ctx context.Context, s *registry.Scope, c Config) (*group, error) {
	store := func(tx *stm.Tx, m *Map[string, string], key string) { m.Set(tx, key, "alice") }
	r, err := open(ctx, s, c, wrongResults{mapMachine[string, string]{NewMap[string, string](), store}}, atVersion(0))
	if err != nil {
		return nil, err
	}
	return r.group.(*group), nil
}

// splitResults starts a cluster whose last members return another result for its first command.
func splitResults(w *world, wrong int) []*testMember {
	w.program = storing("alice")
	members := w.cluster()
	for _, m := range members[len(members)-wrong:] {
		m.crash()
		m.program, m.doomed = openWrongResults, true
		w.NoError(m.start())
		w.NoError(m.Barrier(w.ctx))
	}
	client := clientOf[string](members[0])
	for range 2 { // under some protocols, either may be undecided
		_ = w.within(10*time.Second, func(ctx context.Context) error { return second(client.Propose(ctx, "lock")) })
	}
	return members
}

func TestMemberWithWrongResultsNamesTheRemedy(t *testing.T) {
	simulate(t, 1, tendermint.Protocol(), func(w *world) {
		m := splitResults(w, 1)[3]
		stopped, err := m.task.Wait(w.ctx)
		w.NoError(err)
		for _, failure := range []error{stopped, m.failureWith(w.program)} {
			w.ErrorIs(failure, host.ErrDiverged)
			w.ErrorContains(failure, "replace this member")
		}
	})
}

func TestHaltByWrongResultsNamesItsCause(t *testing.T) {
	long.SkipUnlessWide(t)
	for _, p := range []host.Protocol{tendermint.Protocol(), smartbft.Protocol()} {
		simulate(t, 1, p, func(w *world) {
			members := splitResults(w, 2)
			w.sleep(time.Minute)
			for _, m := range members {
				w.Contains(m.status().State, "whose builder has another application state after height")
			}
		})
	}
}
