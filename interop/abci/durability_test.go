package abci

import (
	"context"
	"path/filepath"
	"sync"
	"testing"

	comet "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/store"
)

// volatileStore forgets at a power cut all that no durable batch has covered.
type volatileStore struct {
	*store.Memory
	synced *store.Memory
	mutex  sync.Mutex
}

func newVolatileStore() *volatileStore {
	return &volatileStore{Memory: store.NewMemory(), synced: store.NewMemory()}
}

func (v *volatileStore) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	v.mutex.Lock()
	defer v.mutex.Unlock()
	ticket, err := v.Memory.Apply(ctx, b, d)
	if d == store.Durable {
		v.synced = v.Reopen()
	}
	return ticket, err
}

// afterPowerCut returns what a restart would find.
func (v *volatileStore) afterPowerCut() store.Store {
	v.mutex.Lock()
	defer v.mutex.Unlock()
	return v.synced.Reopen()
}

func tipIn(t *testing.T, st store.Store) blocks.State {
	t.Helper()
	tip, err := blockstore.Load[blocks.State](st, []byte(blockstore.TipKey))
	require.NoError(t, err)
	return tip
}

// powerCutter cuts the power at each Commit.
type powerCutter struct {
	journal
	disk *volatileStore
	left chan store.Store
}

func (p *powerCutter) Commit(ctx context.Context, q *comet.CommitRequest) (*comet.CommitResponse, error) {
	p.left <- p.disk.afterPowerCut()
	return p.journal.Commit(ctx, q)
}

func TestPowerCutNeverLeavesTheApplicationAhead(t *testing.T) {
	disk := newVolatileStore()
	app := &powerCutter{disk: disk, left: make(chan store.Store, 1)}
	a := newCluster(t, tendermint.Protocol(), 1).attached(0, app, disk).caughtUp(t)
	require.Len(t, tipIn(t, disk.afterPowerCut()).Validators, 1, "the result of InitChain")
	for height := int64(1); height <= 2; height++ {
		require.NoError(t, a.applyNext(t.Context(), "pay"))
		left := blockstore.Store{Store: <-app.left}
		require.Equal(t, height, tipIn(t, left).Height)
		require.NoError(t, errorOf(left.ResultIn(height, []byte("pay"))))
	}
}

func TestRollbackOutlastsAPowerCut(t *testing.T) {
	ctx := t.Context()
	c := newCluster(t, tendermint.Protocol(), 1)
	disk := newVolatileStore()
	a := c.attached(0, badRelease(), disk).caughtUp(t)
	require.NoError(t, a.applyNext(ctx))
	require.ErrorIs(t, errorOf(LastConfirmed(disk)), store.ErrNotFound, "the genesis is no block")
	require.NoError(t, a.applyNext(ctx))
	require.NoError(t, a.applyNext(ctx))
	doubt := []byte(blockstore.InDoubtKey)
	require.NoError(t, errorOf(disk.afterPowerCut().Get(doubt)))

	require.NoError(t, NoteRollback(ctx, disk))
	require.ErrorIs(t, errorOf(disk.afterPowerCut().Get(doubt)), store.ErrNotFound)

	replaced := c.attached(0, &journal{}, disk).caughtUp(t).view.Load(ctx).AppHash
	require.NotEqual(t, a.view.Load(ctx).AppHash, replaced)
	require.Equal(t, replaced, tipIn(t, disk.afterPowerCut()).AppHash)
}

func TestSignerWithoutAFileOutlastsAPowerCut(t *testing.T) {
	claim := func(st store.Store, hash byte) bool {
		signer, err := blockstore.OpenSigner(st, testKey(0).Public(), "test", "", func(error) {})
		require.NoError(t, err)
		allowed, err := signer.Claim(t.Context(), blocks.BlockID{Height: 1, Hash: chain.Hash{hash}})
		require.NoError(t, err)
		return allowed
	}
	disk := newVolatileStore()
	require.True(t, claim(disk, 1))
	require.False(t, claim(disk.afterPowerCut(), 2))
}

func TestStateSyncOutlastsAPowerCut(t *testing.T) {
	disk := newVolatileStore()
	s, offered := offeredBy(t, tendermint.Protocol(), disk)
	require.NoError(t, s.fetchEpochs(t.Context(), offered))
	require.NoError(t, errorOf(disk.afterPowerCut().Get([]byte(fetchedEpochKey))))
	require.NoError(t, s.install(t.Context(), offered, s.genesis.State))
	require.Equal(t, offered.State.Height, tipIn(t, disk.afterPowerCut()).Height)
}

func TestSignerReportsEachTroubleOnce(t *testing.T) {
	var reports reportLog
	unwritable := filepath.Join(t.TempDir(), "missing", "generation")
	signer, err := blockstore.OpenSigner(store.NewMemory(), testKey(0).Public(), "test", unwritable, reports.add)
	require.NoError(t, err)
	reportAt := func(height int64) error {
		require.NoError(t, errorOf(signer.Claim(t.Context(), blocks.BlockID{Height: height})))
		return reports.take()
	}
	require.ErrorContains(t, reportAt(4), "only the store records signed headers")
	require.NoError(t, reportAt(5))
	require.NoError(t, reportAt(4), "a crash between two blocks is no trouble")
	require.ErrorContains(t, reportAt(1), "has already signed block 5")
	require.NoError(t, reportAt(2))
}
