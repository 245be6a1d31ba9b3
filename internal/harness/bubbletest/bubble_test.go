package bubbletest_test

import (
	"context"
	"errors"
	"os"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/internal/harness/bubbletest"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/store"
)

var (
	errLost         = errors.New("an acknowledged request is lost")
	errDisagreement = errors.New("machines disagree")
)

func TestMain(m *testing.M) {
	long.CollectLess()
	registrytest.NoLeaks(m)
}

// machinesFor returns three if so many tolerate a failure, and otherwise four.
func machinesFor(protocol catalog.Entry) int {
	if protocol.Tolerates(3) > 0 {
		return 3
	}
	return 4
}

func inBubble(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

func lookup(t *testing.T, name string) catalog.Entry {
	protocol, err := builtin.Catalog().Lookup(name)
	require.NoError(t, err)
	return protocol
}

// faults leaves out the short partition for the protocols that only the wide form runs, to save time.
func faults(quick bool) (all []bubbletest.Fault) {
	if !quick && !long.On() {
		return bubbletest.Faults()[1:]
	}
	for range long.N(1, 20) {
		all = append(all, bubbletest.Faults()...)
	}
	return all
}

func TestChainsSurviveFaults(t *testing.T) {
	const quick = "tendermint"
	for _, protocol := range builtin.Catalog() {
		if !long.Slow.Runs(protocol.Name, quick) {
			continue
		}
		inBubble(t, protocol.Name, func(t *testing.T) {
			machines := machinesFor(protocol)
			require.NoError(t, bubbletest.Run(t, machines, newPayments(t, protocol, machines), faults(protocol.Name == quick)...))
		})
	}
}

func TestServicesSurviveFaults(t *testing.T) {
	const quick = "raft"
	for _, protocol := range builtin.Catalog() {
		if protocol.Protocol == nil || protocol.Traits.Forks || !long.Runs(protocol.Name, quick) {
			continue
		}
		inBubble(t, protocol.Name, func(t *testing.T) {
			machines := machinesFor(protocol)
			require.NoError(t, bubbletest.Run(t, machines, newAppends(protocol, machines), faults(protocol.Name == quick)...))
		})
	}
}

// unsyncedStore reports batches as durable that it has never synced.
type unsyncedStore struct{ store.Store }

func (s unsyncedStore) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	return s.Store.Apply(ctx, b, min(d, store.Visible))
}

// unguarded removes the generation file before each start. The program would otherwise notice a loss
// and refuse to start, before the workload's checks could.
type unguarded struct {
	bubbletest.Workload
	skipSyncs bool
}

func (u unguarded) Start(ctx context.Context, s *registry.Scope, b *bubbletest.Boot) error {
	if err := errors.Join(os.RemoveAll(b.Dir), os.Mkdir(b.Dir, 0o700)); err != nil {
		return err
	}
	if u.skipSyncs {
		b.Store = unsyncedStore{b.Store}
	}
	return u.Workload.Start(ctx, s, b)
}

// Every machine has acknowledged a request before the cut, and has written too little for Pebble to
// sync by itself. So the loss is certain on every schedule.
func TestAStoreThatSkipsItsSyncsIsFound(t *testing.T) {
	raft := lookup(t, "raft")
	for name, workload := range map[string]func(*testing.T) bubbletest.Workload{
		"chain":   func(t *testing.T) bubbletest.Workload { return newPayments(t, raft, 3) },
		"service": func(*testing.T) bubbletest.Workload { return newAppends(raft, 3) },
	} {
		inBubble(t, name+" that syncs", func(t *testing.T) {
			require.NoError(t, bubbletest.Run(t, 3, unguarded{workload(t), false}, bubbletest.PowerCutOfAll()))
		})
		inBubble(t, name, func(t *testing.T) {
			require.ErrorIs(t, bubbletest.Run(t, 3, unguarded{workload(t), true}, bubbletest.PowerCutOfAll()), errLost)
		})
	}
}
