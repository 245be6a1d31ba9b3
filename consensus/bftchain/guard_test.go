package bftchain

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
)

func TestValidatorRefusesAnEmptiedOrOlderStore(t *testing.T) {
	dir, older := filepath.Join(t.TempDir(), "db"), t.TempDir()
	startAndStop := func(key sign.PrivateKey, voteFrom uint64) error {
		return registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) (err error) {
			c := leastConfig()
			c.Key, c.VoteFrom = key, voteFrom
			if c.Store, err = pebble.Open(s, dir, pebble.Config{}); err != nil {
				return err
			}
			if _, err = Open(ctx, s, c); err == nil {
				s.Stop()
			}
			return err
		})
	}
	require.NoError(t, startAndStop(keyOf(0), 0))
	require.NoError(t, os.CopyFS(older, os.DirFS(dir)))
	require.NoError(t, startAndStop(keyOf(0), 0), "a restart")

	require.NoError(t, os.RemoveAll(dir))
	require.ErrorIs(t, startAndStop(keyOf(0), 0), process.ErrStale, "an emptied store")

	require.NoError(t, os.RemoveAll(dir))
	require.NoError(t, os.CopyFS(dir, os.DirFS(older)))
	err := startAndStop(keyOf(0), 0)
	require.ErrorIs(t, err, process.ErrStale, "an older store")
	require.ErrorContains(t, err, "db.generation")

	require.NoError(t, os.RemoveAll(dir))
	require.NoError(t, startAndStop(sign.PrivateKey{}, 0), "a follower casts no votes")

	require.NoError(t, os.RemoveAll(dir))
	require.NoError(t, os.RemoveAll(dir+".generation"))
	require.NoError(t, startAndStop(keyOf(0), 10), "the way back that the error names")
}

// program runs a validator on a Pebble store.
type program struct {
	*require.Assertions
	t   *testing.T
	dir string
}

func newProgram(t *testing.T) program {
	return program{require.New(t), t, filepath.Join(t.TempDir(), "db")}
}

// run stops the node once its replica has read the store.
func (p program) run(edits ...func(*wordConfig)) error {
	stop := errors.New("stop")
	err := registry.Run(p.t.Context(), func(ctx context.Context, s *registry.Scope) (err error) {
		c := leastConfig()
		c.Key = keyOf(0)
		if c.Store, err = pebble.Open(s, p.dir, pebble.Config{}); err != nil {
			return err
		}
		for _, edit := range edits {
			edit(&c)
		}
		n, err := Open(ctx, s, c)
		if err != nil {
			return err
		}
		if err := stm.Await(ctx, func(tx *stm.Tx) bool { return n.Replica.Status(tx).Voting || c.VoteFrom > 0 }); err != nil {
			return err
		}
		return stop
	})
	if errors.Is(err, stop) {
		return nil
	}
	return err
}

// save copies a directory, and returns a function that puts the copy back.
func (p program) save(dir string) (putBack func()) {
	saved := p.t.TempDir()
	p.NoError(os.CopyFS(saved, os.DirFS(dir)))
	return func() {
		p.NoError(os.RemoveAll(dir))
		p.NoError(os.CopyFS(dir, os.DirFS(saved)))
	}
}

func (p program) generations() string { return p.dir + ".generation" }

func requireState(c *wordConfig) { c.RequireState = true }

func TestGuardWithOtherSettings(t *testing.T) {
	p := newProgram(t)
	p.NoError(p.run())
	olderStore, olderFile := p.save(p.dir), p.save(p.generations())
	p.NoError(p.run(requireState))
	newestStore := p.save(p.dir)

	olderStore()
	p.ErrorIs(p.run(requireState), process.ErrStale)
	p.ErrorIs(p.run(func(c *wordConfig) { c.VoteFrom = 9 }), process.ErrStale, "a forgotten VoteFrom lifts the guard")
	p.NoError(p.run(func(c *wordConfig) { process.MarkOwnGuard(c.Store) }), "the program has its own guard")
	p.NoError(os.RemoveAll(p.dir))
	p.ErrorIs(p.run(), process.ErrStale)
	p.ErrorIs(p.run(func(c *wordConfig) { p.NoError(store.BeginRestore(t.Context(), c.Store)) }), store.ErrRestoreIncomplete)

	newestStore()
	p.NoError(p.run(requireState))
	olderFile() // a power cut can leave the file behind the store
	p.NoError(p.run(requireState))
}

func TestEachPartOfAStoreHasItsOwnGeneration(t *testing.T) {
	p := newProgram(t)
	under := func(name string) func(*wordConfig) {
		return func(c *wordConfig) { c.Store = store.Under(c.Store, name) }
	}
	p.NoError(p.run(under("a/")))
	p.NoError(p.run(under("b/")))
	p.NoError(os.RemoveAll(p.dir))
	p.ErrorIs(p.run(under("a/")), process.ErrStale)
}

func TestANewNetworkMayBeginAtAnOldPath(t *testing.T) {
	p := newProgram(t)
	onEmptyStore := func(network string) error {
		p.NoError(os.RemoveAll(p.dir))
		return p.run(func(c *wordConfig) { c.Genesis.Network, c.Store = network, struct{ store.Store }{c.Store} })
	}
	p.NoError(onEmptyStore("A"))
	p.NoError(onEmptyStore("B"))
	p.ErrorIs(onEmptyStore("A"), process.ErrStale)
}

// failingStore tells of a failure by a method that no guard calls.
type failingStore struct{ *store.Memory }

func (failingStore) Failed(*stm.Tx) error { return nil }

func TestAStoreWithFailedButNoDiskIsRefused(t *testing.T) {
	p := newProgram(t)
	p.ErrorContains(p.run(func(c *wordConfig) { c.Store = failingStore{store.NewMemory()} }), "has the method Failed")
}

// The operator has moved the node without its generation file, and starts it before the store has arrived.
func TestFailedStartsDoNotMakeTheRightStoreStale(t *testing.T) {
	p := newProgram(t)
	p.NoError(p.run())
	rightStore := p.save(p.dir)
	p.NoError(errors.Join(os.RemoveAll(p.dir), os.RemoveAll(p.generations())))
	for range 2 {
		p.ErrorIs(p.run(requireState), host.ErrDataLost)
		p.ErrorContains(p.run(func(c *wordConfig) { c.Limits.TxBytesMax = -1 }), "TxBytesMax")
	}
	rightStore()
	p.NoError(p.run(requireState))
}

// locatedStore is a store in memory that gets a generation file.
type locatedStore struct {
	store.Store
	dir string
}

func (s locatedStore) Disk() *store.Disk { return &store.Disk{Dir: s.dir} }

func TestValidatorReturnsWithVoteFrom(t *testing.T) {
	simulate(t, tendermint.Protocol(), time.Millisecond, func(w *network) {
		c, dir := &w.configs[3], t.TempDir()
		open := func() error {
			return registry.Run(w.files.Mount(w.ctx), func(ctx context.Context, s *registry.Scope) error {
				defer s.Stop()
				_, err := Open(ctx, s, *c)
				return err
			})
		}
		lost := locatedStore{store.NewMemory(), dir}
		c.Store = lost
		w.start(0, 1, 2, 3)
		w.say(3, 2)
		w.pass(5 * time.Minute)
		w.stops[3]()

		c.Store = locatedStore{store.NewMemory(), dir}
		w.ErrorIs(open(), process.ErrStale)
		clear(w.files)
		c.VoteFrom = uint64(w.tip(0).BlockNo) + 3
		w.start(3)
		w.say(0, 3)
		w.stops[3]()
		c.VoteFrom = 0
		w.start(3)
		w.stops[2]() // so that the next block needs the vote of the returned validator
		w.say(3, 1)

		w.stops[3]()
		c.Store = lost
		w.ErrorIs(open(), process.ErrStale)
	})
}
