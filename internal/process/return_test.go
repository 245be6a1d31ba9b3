package process_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/store"
)

const year = 365 * 24 * time.Hour

// site is a machine on which one key starts again and again.
type site struct {
	*require.Assertions
	files     process.MemoryFiles
	file      string
	genesis   chain.Hash
	clock     time.Duration // at the next start, since the beginning of a simulation
	returning bool
}

func newSite(t *testing.T) *site {
	return &site{Assertions: require.New(t), files: process.MemoryFiles{}, file: "f", clock: year}
}

// run guards a store for a while.
func (s *site) run(st store.Store, d time.Duration) error {
	c := process.GuardConfig{File: s.file, Store: st, Key: "k", Genesis: s.genesis, Returning: s.returning}
	result := sim.Run(1, func(ctx context.Context) error {
		return errors.Join(env.Sleep(ctx, s.clock), guarded(s.files.Mount(ctx), c, runsFor(d)))
	})
	s.clock += d
	return result.Err
}

func (s *site) start(st store.Store) error { return s.run(st, time.Second) }

// storeOfV0100 returns a store whose count has begun at 0, as under v0.10.0, and writes its file.
func (s *site) storeOfV0100(generation int) *store.Memory {
	st, b := store.NewMemory(), new(store.Batch)
	s.files[s.file] = fmt.Appendln(nil, generation)
	b.Put([]byte("k"), s.files[s.file])
	_, err := st.Apply(context.Background(), b, store.Durable)
	s.NoError(err)
	return st
}

func TestAFormerStoreIsStaleAfterItsFileWasDeleted(t *testing.T) {
	s := newSite(t)
	former := s.storeOfV0100(1000)
	for range 2 { // the second time, the former count has begun at the clock too
		next := former.Reopen()
		s.NoError(s.run(former, time.Minute))
		clear(s.files)
		s.NoError(s.start(next))
		s.ErrorIs(s.start(former), process.ErrStale)
		former = store.NewMemory()
		clear(s.files)
	}
}

func TestTheOnlyStoreStartsWhateverHappensToItsFileAndTheClock(t *testing.T) {
	for name, before := range map[string]func(s *site, start int){
		"a container loses the file": func(s *site, _ int) { clear(s.files) },
		"the store moves":            func(s *site, start int) { s.file = fmt.Sprint(start % 3) },
		"the file stays":             func(*site, int) {},
	} {
		s, st := newSite(t), store.NewMemory()
		for start, clock := range []time.Duration{year, year, 0, 100 * year, year, 0, 2 * year} {
			before(s, start)
			older := st.Reopen()
			s.clock = clock
			s.NoError(s.start(st), "%s, start %d", name, start)
			s.ErrorIs(s.start(older), process.ErrStale, "%s, start %d", name, start)
		}
	}
}

func TestACopyThatHasStartedElsewhereStaysStale(t *testing.T) {
	for name, origin := range map[string]func(*site) (original, older *store.Memory){
		"an empty store": func(*site) (_, _ *store.Memory) { return store.NewMemory(), store.NewMemory() },
		"a copy": func(s *site) (_, _ *store.Memory) {
			st := store.NewMemory()
			s.NoError(s.start(st))
			return st, st.Reopen()
		},
		"a copy from v0.10.0": func(s *site) (_, _ *store.Memory) {
			st := s.storeOfV0100(1000)
			return st, st.Reopen()
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.genesis = chain.Hash{'A'}
			original, older := origin(s)
			s.NoError(s.run(original, time.Minute))
			for _, elsewhere := range []string{"second", "third"} {
				s.file, s.clock = elsewhere, s.clock+time.Hour
				s.NoError(s.start(older))
				s.file = "f"
				s.ErrorIs(s.start(older), process.ErrStale)
			}
			s.NoError(s.start(original))

			s.file, s.returning = "fourth", true
			s.NoError(s.start(older))
			s.file, s.returning = "f", false
			s.NoError(s.start(older), "a return has made it safe")
			s.ErrorIs(s.start(original), process.ErrStale)
		})
	}
}

func TestAStoreThatHasRejoinedElsewherePassesTheLostStoresFile(t *testing.T) {
	s := newSite(t)
	lost, next := store.NewMemory(), store.NewMemory()
	s.NoError(s.run(lost, time.Minute))
	result := sim.Run(1, func(ctx context.Context) error {
		ctx = s.files.Mount(ctx)
		if err := env.Sleep(ctx, s.clock+time.Hour); err != nil {
			return err
		}
		g, err := process.ReplaceGuard(ctx, process.GuardConfig{File: "elsewhere", Store: next, Key: "k"})
		if err != nil {
			return err
		}
		return g.Advance(ctx)
	})
	s.NoError(result.Err)
	s.NoError(s.start(next))
	s.ErrorIs(s.start(lost), process.ErrStale)
}

func TestAStoreThatAlwaysLosesItsFileKeepsABoundedListOfLeaps(t *testing.T) {
	s, st := newSite(t), store.NewMemory()
	for range 200 {
		clear(s.files)
		s.clock += time.Hour
		s.NoError(s.start(st))
	}
	raw, err := st.Get([]byte("k/leaps"))
	s.NoError(err)
	var leaps [][]uint64
	s.NoError(chain.Unmarshal(raw, &leaps))
	s.Len(leaps, 64)
}

func TestACopyFromARehearsedUpgradeStaysStale(t *testing.T) {
	s := newSite(t)
	older := s.storeOfV0100(900)
	original := s.storeOfV0100(1000)
	s.NoError(newSite(t).startWith('A', older))
	s.ErrorIs(s.startWith('A', older), process.ErrStale)
	s.NoError(s.startWith('A', original))
}

func TestAReturnPassesTheLostStoreAlthoughTheFileWentBackToo(t *testing.T) {
	s := newSite(t)
	lost := s.storeOfV0100(1000)
	backup := s.storeOfV0100(5)
	s.returning = true
	s.NoError(s.start(backup))
	s.returning = false
	s.ErrorIs(s.start(lost), process.ErrStale)
}

// An ABCI node makes its first advance only when its key gets power.
func TestTheLeapToTheClockIsNoLag(t *testing.T) {
	c := process.GuardConfig{File: filepath.Join(t.TempDir(), "missing", "f"), Store: store.NewMemory(), Key: "k"}
	result := sim.Run(1, func(ctx context.Context) error {
		g, err := process.OpenGuard(ctx, c)
		if err != nil {
			return err
		}
		began := env.Now(ctx)
		err = g.Run(ctx)
		if lasted := env.Since(ctx, began); lasted != 2*time.Minute {
			return fmt.Errorf("the guard gave up after %v", lasted)
		}
		return err
	})
	require.ErrorIs(t, result.Err, fs.ErrNotExist)
}

func (s *site) startWith(genesis byte, st store.Store) error {
	s.genesis = chain.Hash{genesis}
	return s.start(st)
}

func TestEachGenesisHasItsOwnRecord(t *testing.T) {
	s := newSite(t)
	stores := map[byte]store.Store{}
	for _, genesis := range []byte("ABC") {
		stores[genesis] = store.NewMemory()
		s.NoError(s.startWith(genesis, stores[genesis]))
	}
	for _, genesis := range []byte("ABC") {
		s.ErrorIs(s.startWith(genesis, store.NewMemory()), process.ErrStale)
		s.NoError(s.startWith(genesis, stores[genesis]))
	}

	s.files["f.genesis"] = []byte("damaged")
	s.ErrorIs(s.startWith('A', store.NewMemory()), process.ErrStale)
	s.NoError(s.startWith('B', stores['B']))
}

func TestAFileOfV0100GoesOnGuardingItsStore(t *testing.T) {
	s := newSite(t)
	older := s.storeOfV0100(999)
	newest := s.storeOfV0100(1000)
	s.ErrorIs(s.startWith('A', older), process.ErrStale)
	s.ErrorIs(s.startWith('B', store.NewMemory()), process.ErrStale, "the file may be of any genesis")

	movedIn, elsewhere := store.NewMemory(), newSite(t)
	s.NoError(elsewhere.startWith('C', movedIn))
	s.ErrorIs(s.startWith('C', movedIn), process.ErrStale, "only its leap to the clock is ahead of the file")
	elsewhere.genesis = chain.Hash{'C'}
	s.NoError(elsewhere.run(movedIn, time.Hour))
	s.NoError(s.startWith('C', movedIn))
	s.Equal("1000\n", string(s.files["f"]), "another network must not replace the record")
	s.ErrorIs(s.startWith('A', store.NewMemory()), process.ErrStale)

	s.NoError(s.startWith('A', newest))
	s.Equal("1002\n", string(s.files["f"]), "v0.10.0 would still find its guard")
	s.NoError(s.startWith('B', store.NewMemory()))
	s.ErrorIs(s.startWith('A', older), process.ErrStale)
}
