package recovery_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/store/pebble"
)

// program calls node.Start on a Pebble store.
type program struct {
	t        *testing.T
	dir      string
	genesis  chain.Genesis
	key      sign.PrivateKey
	ownGuard string // a file for recovery.OpenGuard
	wrap     func(*pebble.DB) store.Store
	join     bool // it calls node.Join instead
	restore  bool // it begins a restore first
	voteFrom uint64
	protocol host.Protocol // nil for round-robin leaders
}

// newProgram returns the program of the first of two validators.
func newProgram(t *testing.T) *program {
	p := &program{t: t, dir: filepath.Join(t.TempDir(), "db"), key: keyOf(0), wrap: func(db *pebble.DB) store.Store { return db }}
	first, second := keyOf(0).Public(), keyOf(1).Public()
	p.genesis = chain.Genesis{
		Network: "default", Start: time.Now().UTC().Truncate(time.Second), SlotLength: time.Second, Keys: [][]byte{first[:], second[:]},
	}
	return p
}

// withStore returns the error of f, once the tasks that f has started have been stopped.
func (p *program) withStore(f func(context.Context, *registry.Scope, store.Store) error) (result error) {
	stop := errors.New("stop")
	err := registry.Run(p.t.Context(), func(ctx context.Context, s *registry.Scope) error {
		db, err := pebble.Open(s, p.dir, pebble.Config{})
		require.NoError(p.t, err)
		result = f(ctx, s, p.wrap(db))
		return stop
	})
	require.ErrorIs(p.t, err, stop)
	return result
}

func (p *program) engine(st store.Store) (*node.Engine, error) {
	if p.protocol == nil {
		return node.RoundRobin(node.RoundRobinConfig{Genesis: p.genesis, Key: p.key, Store: st})
	}
	return hosted.New(p.protocol, hosted.Config{Genesis: p.genesis, Key: p.key, Store: st, VoteFrom: p.voteFrom})
}

// run starts and stops the node.
func (p *program) run() error {
	return p.withStore(func(ctx context.Context, s *registry.Scope, st store.Store) error {
		network, err1 := simnet.New(simnet.Config{}).Join(ctx, "a", simnet.NodeConfig{})
		engine, err2 := p.engine(st)
		ledger, initial, err3 := coin.NewLedger(p.genesis)
		require.NoError(p.t, errors.Join(err1, err2, err3))
		if p.ownGuard != "" {
			require.NoError(p.t, engine.InitStore(ctx, st, p.genesis))
			guard, err := recovery.OpenGuard(ctx, p.ownGuard, st, p.key.Public())
			if err != nil {
				return err
			}
			s.Go("guard", guard.Run)
		}
		cfg := node.Config[coin.State, coin.Transfer]{
			Genesis: p.genesis, Engine: engine, K: 10, Ledger: ledger, Initial: initial, Store: st,
			Network: network, Peers: peers.NewLedger(peers.Config{}), Encode: coin.EncodeState, Decode: ledger.Decoder(ctx),
		}
		if p.restore {
			require.NoError(p.t, store.BeginRestore(ctx, st))
		}
		if p.join {
			_, err := node.Join(ctx, cfg)
			return err
		}
		_, err := node.Start(ctx, s, cfg)
		return err
	})
}

// setBack runs the node twice, and then returns its store to what it was between the runs.
func (p *program) setBack() {
	require.NoError(p.t, p.run())
	dir, err := filepath.EvalSymlinks(p.dir)
	require.NoError(p.t, err)
	older := filepath.Join(p.t.TempDir(), "copy")
	require.NoError(p.t, os.CopyFS(older, os.DirFS(dir)))
	require.NoError(p.t, p.run())
	require.NoError(p.t, errors.Join(os.RemoveAll(dir), os.Rename(older, dir)))
}

// rejoin fills a store in dir from a checkpoint of the present one, and moves it to that one's place.
func (p *program) rejoin(dir string) {
	var checkpoint bytes.Buffer
	require.NoError(p.t, p.withStore(func(ctx context.Context, _ *registry.Scope, st store.Store) error {
		_, err := store.WriteCheckpoint(ctx, &checkpoint, st)
		return err
	}))
	require.NoError(p.t, os.RemoveAll(p.dir))
	there := *p
	there.dir = dir
	require.NoError(p.t, there.withStore(func(ctx context.Context, _ *registry.Scope, st store.Store) error {
		_, err := store.Restore(ctx, st, &checkpoint)
		require.NoError(p.t, err)
		return recovery.Rejoin(ctx, st, recovery.Config{Genesis: p.genesis, Key: p.key, Stopped: time.Now(), GuardFile: p.ownGuard})
	}))
	if dir != p.dir {
		require.NoError(p.t, os.Rename(dir, p.dir))
	}
}

func (p *program) defaultFile() string {
	return process.GenerationFile(p.dir+".generation", p.key.Public().String())
}

// opaque wraps a store, and replaces its errors. A guard therefore cannot learn which keys it uses.
type opaque struct{ store.Store }

func (o opaque) Get(key []byte) ([]byte, error) {
	value, err := o.Store.Get(key)
	if errors.Is(err, store.ErrNotFound) {
		return nil, store.ErrNotFound
	}
	return value, err
}

func hide(db *pebble.DB) store.Store { return opaque{db} }

func TestStartRefusesAnOlderStoreUntilItRejoins(t *testing.T) {
	p := newProgram(t)
	p.setBack()
	for range 3 { // attempts must not bring the store up to the file
		err := p.run()
		require.ErrorIs(t, err, recovery.ErrStale)
		require.ErrorContains(t, err, filepath.Base(p.defaultFile()))
	}
	p.rejoin(p.dir)
	p.setBack()
	require.ErrorIs(t, p.run(), recovery.ErrStale)
}

func TestAStoreMayRejoinElsewhereAndBeMovedIntoPlace(t *testing.T) {
	p := newProgram(t)
	require.NoError(t, p.run())
	require.NoError(t, os.WriteFile(p.defaultFile(), []byte("150000000\n"), 0o600)) // as after ten years
	p.rejoin(p.dir + ".new")
	require.NoError(t, p.run())
}

func TestTheLostStoreStaysStaleAfterAReturnWithVoteFrom(t *testing.T) {
	// The second is the count of a store that has rejoined elsewhere.
	for _, generation := range []int64{1000, time.Now().Add(-time.Hour).UnixMilli()} {
		p := newProgram(t)
		p.protocol = tendermint.Protocol()
		require.NoError(t, errors.Join(p.run(), os.WriteFile(p.defaultFile(), []byte("1\n"), 0o600)))
		require.NoError(t, p.withStore(func(ctx context.Context, _ *registry.Scope, st store.Store) error {
			b := new(store.Batch)
			b.Put([]byte(process.ValidatorKey(p.key.Public())), fmt.Appendln(nil, generation))
			_, err := st.Apply(ctx, b, store.Durable)
			return err
		}))
		require.NoError(t, p.run())
		lost := filepath.Join(t.TempDir(), "lost")
		require.NoError(t, os.Rename(p.dir, lost))

		p.voteFrom = 9
		require.ErrorIs(t, p.run(), recovery.ErrStale, "a forgotten VoteFrom must not lift the guard")
		require.NoError(t, errors.Join(os.RemoveAll(p.dir+".generation"), p.run()))
		p.voteFrom = 0
		require.NoError(t, p.run())

		require.NoError(t, errors.Join(os.RemoveAll(p.dir), os.Rename(lost, p.dir)))
		require.ErrorIs(t, p.run(), recovery.ErrStale, "generation %d", generation)
	}
}

func TestAnEmptiedStoreIsRefusedOnlyToTheKeyThatUsedIt(t *testing.T) {
	p := newProgram(t)
	require.NoError(t, errors.Join(p.run(), os.RemoveAll(p.dir)))
	for _, p.join = range []bool{true, false} {
		require.ErrorIs(t, p.run(), recovery.ErrStale)
	}
	restoring := *p
	restoring.restore = true
	require.ErrorIs(t, restoring.run(), store.ErrRestoreIncomplete, "the refused store was still empty")

	for _, p.key = range []sign.PrivateKey{{}, keyOf(1)} {
		require.NoError(t, errors.Join(os.RemoveAll(p.dir), p.run()))
	}
	p.key = keyOf(0)
	require.ErrorIs(t, p.run(), recovery.ErrStale, "another validator's store")
	require.NoError(t, errors.Join(os.RemoveAll(p.dir), os.Remove(p.defaultFile())))
	require.NoError(t, p.run())
}

func TestAProgramsOwnGuardIsTheOnlyOne(t *testing.T) {
	p := newProgram(t)
	p.ownGuard = filepath.Join(t.TempDir(), "generation")
	p.setBack()
	require.ErrorIs(t, p.run(), recovery.ErrStale)
	p.rejoin(p.dir)
	require.NoError(t, p.run())
	require.NoDirExists(t, p.dir+".generation")
}

func TestAProgramMayAddAndDropItsOwnGuard(t *testing.T) {
	own := filepath.Join(t.TempDir(), "generation")
	p := newProgram(t)
	p.wrap = hide // node.Start does not learn of a guard on it, and so runs a second one
	for _, p.ownGuard = range []string{"", own, own, "", own} {
		require.NoError(t, p.run())
	}
	p.rejoin(p.dir)
	require.NoError(t, p.run())
	p.ownGuard = ""
	p.setBack()
	require.ErrorIs(t, p.run(), recovery.ErrStale)
}

func TestEveryNameOfAStoreHasTheSameGenerationFile(t *testing.T) {
	p := newProgram(t)
	require.NoError(t, p.run())
	t.Chdir(filepath.Dir(p.dir))
	require.NoError(t, errors.Join(os.Rename("db", "moved"), os.Symlink("moved", "link")))
	p.dir = "link"
	p.setBack()
	p.dir = "./moved/"
	require.ErrorIs(t, p.run(), recovery.ErrStale)
}

// withAndWithoutOwnGuard runs a test on the guard of node.Start, and on that of recovery.OpenGuard.
func withAndWithoutOwnGuard(t *testing.T, test func(p *program, file string)) {
	p := newProgram(t)
	test(p, p.defaultFile())
	p = newProgram(t)
	p.ownGuard = filepath.Join(t.TempDir(), "generation")
	test(p, p.ownGuard)
}

func TestANewNetworkMayBeginAtAnOldPath(t *testing.T) {
	withAndWithoutOwnGuard(t, func(p *program, _ string) {
		onEmptyStore := func(network string) error {
			p.genesis.Network = network
			return errors.Join(os.RemoveAll(p.dir), p.run())
		}
		require.NoError(t, onEmptyStore("A"))
		require.NoError(t, onEmptyStore("B"))

		p.setBack()
		require.ErrorIs(t, p.run(), recovery.ErrStale)
		p.rejoin(p.dir)
		require.NoError(t, p.run(), "Rejoin finds the record of the second network")

		require.ErrorIs(t, onEmptyStore("A"), recovery.ErrStale)
		require.ErrorIs(t, onEmptyStore("B"), recovery.ErrStale)
	})
}

func TestTheErrorGivesTheWayOutForAStoreThatArrivesLate(t *testing.T) {
	withAndWithoutOwnGuard(t, func(p *program, file string) {
		require.NoError(t, errors.Join(p.run(), p.run(), p.run()))
		require.NoError(t, errors.Join(os.Rename(p.dir, p.dir+".late"), os.Remove(file)))
		require.NoError(t, p.run())
		require.NoError(t, errors.Join(os.RemoveAll(p.dir), os.Rename(p.dir+".late", p.dir)))

		err := p.run()
		require.ErrorIs(t, err, recovery.ErrStale)
		require.ErrorContains(t, err, filepath.Base(file)+" says")
		require.ErrorContains(t, err, process.CopiedInRemedy)
		require.NoError(t, errors.Join(os.Remove(file), p.run()))
	})
}
