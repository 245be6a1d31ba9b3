package testnet_test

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

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/fault"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/recovery"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// payers is a simulated chain of one validator, with two full nodes whose stores a test chooses for each run.
type payers struct {
	*testing.T
	ctx     context.Context
	scope   *registry.Scope
	app     *app.App
	home    home.Home
	from    home.Predecessor // of a relaunched chain
	net     *simnet.Net
	runs    int
	started stm.Var[*attached]
}

// fullNode describes one run of a full node.
type fullNode struct {
	other    bool // the second full node
	store    store.Store
	alone    bool // it dials nobody, so its payments stay pending
	resumeAt string
	faults   *fault.Injector
	tuning   home.Tuning
}

func simulatePayers(t *testing.T, script func(*payers)) {
	simulatePayersOf(t, func(*tallyProgram) {}, script)
}

// simulatePayersOf lets a test edit the description of the ledger first.
func simulatePayersOf(t *testing.T, edit func(*tallyProgram), script func(*payers)) {
	w := &payers{T: t}
	ledger := freeTally()
	ledger.Charge = w.charge
	program := ledger.Spec()
	edit(&program)
	var err error
	w.app, err = app.New(program.Attach("payer", func(ctx context.Context, _ *registry.Scope, on attached) ([]mesh.Session, error) {
		if on.Key.IsZero() {
			w.started.Store(ctx, &on)
		}
		return nil, nil
	}))
	require.NoError(t, err)
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		ctx, cancel := env.WithTimeout(ctx, time.Hour)
		defer cancel()
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			defer s.Stop()
			w.ctx, w.scope = ctx, s
			w.launch(env.Now(ctx))
			w.sleep(5 * time.Second)
			script(w)
			return nil
		})
	}).Err)
}

// launch starts a chain on a network of its own. The nodes of each have the same keys.
func (w *payers) launch(start time.Time) {
	var err error
	w.net = simnet.New(simnet.Config{Latency: 10 * time.Millisecond})
	w.home, err = home.New(w.app.Params(home.Params{Nodes: 1, FullNodes: 2, Slot: time.Second, Start: start, Seed: new(uint64(1)), From: w.from}, nil))
	require.NoError(w, err)
	keys := w.home.Nodes[0]
	w.start(w.ctx, w.scope, "validator", app.Config{Key: keys.Leader, HostKey: keys.Host, Store: store.NewMemory(), Tuning: home.Tuning{Retain: 150}})
}

// charge refuses the first full node's account while the tally "frozen" is odd, as for lack of funds.
func (w *payers) charge(c *kvledger.Context) error {
	if frozen, _ := tallies.Get(c, "frozen"); frozen.Sum%2 == 1 && c.Sender == home.AttachmentKey(w.home.Nodes[1].Host, "payer").Public() {
		return kvledger.Refusal("the account is frozen")
	}
	return nil
}

func (w *payers) start(ctx context.Context, s *registry.Scope, address string, cfg app.Config, dial ...string) {
	cfg.Name, cfg.Genesis, cfg.Consensus, cfg.StateFile = address, w.home.Genesis, "tendermint", w.from.File
	bind := func(app.Transport) (node.Network, error) {
		return w.net.Join(ctx, p2p.PeerID(address), simnet.NodeConfig{})
	}
	_, err := w.app.Start(ctx, s, cfg, bind, app.Links{Dial: dial})
	require.NoError(w, err)
}

// run runs a full node for as long as f, which gets what the attachment does.
func (w *payers) run(n fullNode, f func(on attached)) {
	w.runs++
	w.started.Store(w.ctx, nil)
	cfg, dial := app.Config{HostKey: w.home.Nodes[1].Host, Store: n.store, Faults: n.faults, Tuning: n.tuning}, []string{"validator"}
	if n.other {
		cfg.HostKey = w.home.Nodes[2].Host
	}
	if n.alone {
		dial = nil
	}
	if n.resumeAt != "" {
		cfg.Attachments = home.AttachmentOptions{"payer.payments.resume-at": n.resumeAt}
	}
	require.NoError(w, registry.Run(w.ctx, func(ctx context.Context, s *registry.Scope) error {
		defer s.Stop()
		w.start(ctx, s, fmt.Sprint("run", w.runs), cfg, dial...)
		require.NoError(w, stm.Await(ctx, func(tx *stm.Tx) bool { return w.started.Get(tx) != nil }))
		f(*w.started.Load(ctx))
		return nil
	}))
}

func (w *payers) sleep(d time.Duration) { require.NoError(w, env.Sleep(w.ctx, d)) }

// paid requires that each payment succeeds, and that the chain then has it once.
func (w *payers) paid(on attached, names ...string) {
	w.Helper()
	for _, name := range names {
		require.NoError(w, pay(w.ctx, on, name))
	}
	w.requireSums(on, 1, names...)
}

func (w *payers) requireSums(on attached, want uint64, names ...string) {
	w.Helper()
	w.sleep(10 * time.Second)
	for _, name := range names {
		require.Equal(w, want, stm.Peek(w.ctx, func(tx *stm.Tx) uint64 { return sumOf(tx, on, name) }), name)
	}
}

// signOwn pays with AccountKey.
func (w *payers) signOwn(on attached, nonce uint64, name string) {
	envelope := kvledger.Envelope{Genesis: on.Genesis.Hash(), Key: on.AccountKey, Nonce: nonce}
	raw, err := freeTally().Sign(envelope, struct{ Add *increase }{&increase{name, 1}})
	require.NoError(w, err)
	_, err = on.Node.Pool().Submit(w.ctx, raw)
	require.NoError(w, err)
}

// restored returns a new store from a checkpoint of st.
func (w *payers) restored(st store.Store) store.Store {
	var checkpoint bytes.Buffer
	_, err := store.WriteCheckpoint(w.ctx, &checkpoint, st)
	require.NoError(w, err)
	fresh := store.NewMemory()
	accept := func(protocol string) (catalog.Entry, error) { return w.app.Protocol(protocol, 1) }
	_, err = app.Restore(w.ctx, fresh, &checkpoint, recovery.Config{Genesis: w.home.Genesis, Follower: true}, accept)
	require.NoError(w, err)
	return fresh
}

func (w *payers) paymentRecords(st store.Store) (all []store.Entry) {
	for e, err := range st.Scan([]byte("attached/"), []byte("attached0")) {
		require.NoError(w, err)
		all = append(all, e)
	}
	return all
}

func TestANameOutlastsItsBlockAsASmallRecord(t *testing.T) {
	simulatePayers(t, func(w *payers) {
		n := fullNode{store: store.NewMemory(), tuning: home.Tuning{Retain: 70}}
		args := spec.Args{"name": "equal", "by": "1"}
		var first chain.Hash
		w.run(n, func(on attached) {
			var err, second error
			first, err = on.Send(w.ctx, "first", "add", args)
			_, second = on.Send(w.ctx, "second", "add", args)
			require.NoError(t, errors.Join(err, second))
			require.NoError(t, stm.Await(w.ctx, func(tx *stm.Tx) bool { return on.Node.Chain().Base(tx).BlockNo > 20 }))
		})
		for _, e := range w.paymentRecords(n.store) {
			require.Less(t, len(e.Value), 80, "%q", e.Key)
		}
		w.run(n, func(on attached) {
			again, err := on.Send(w.ctx, "first", "add", args)
			require.NoError(t, err)
			require.Equal(t, first, again)
			require.ErrorIs(t, pay(w.ctx, on, "first"), spec.ErrOtherPayment)
			w.requireSums(on, 2, "equal")
		})
	})
}

// recordOnly leaves a payment in the store, but not in the pool, as a crash between the two does.
func (w *payers) recordOnly(st store.Store, name string) {
	w.run(fullNode{store: st, faults: fault.New(fault.Set{Points: []string{fault.TxSubmit}})}, func(on attached) {
		require.ErrorIs(w, pay(w.ctx, on, name), fault.ErrInjected)
	})
}

func TestAPaymentThatThePoolLacksKeepsItsNonce(t *testing.T) {
	simulatePayers(t, func(w *payers) {
		st := store.NewMemory()
		w.recordOnly(st, "a")
		w.run(fullNode{store: st}, func(on attached) { w.paid(on, "b", "a") })
	})
}

func TestANameWhoseNonceIsTakenIsNeverSignedAgain(t *testing.T) {
	simulatePayers(t, func(w *payers) {
		st := store.NewMemory()
		w.recordOnly(st, "a")
		w.run(fullNode{store: st, alone: true}, func(on attached) {
			w.signOwn(on, 0, "rival")
			require.ErrorIs(t, pay(w.ctx, on, "a"), spec.ErrPaymentInDoubt, "no final block has the rival yet")
		})
		w.run(fullNode{store: st}, func(on attached) {
			w.requireSums(on, 1, "rival")
			require.ErrorIs(t, pay(w.ctx, on, "a"), spec.ErrNonceTaken)
			w.paid(on, "b")
			w.requireSums(on, 0, "a")
		})
	})
}

// toggleFrozen lets the second full node add 1 to the tally that charge reads.
func (w *payers) toggleFrozen(st store.Store, name string) {
	w.run(fullNode{store: st, other: true}, func(on attached) {
		_, err := on.Send(w.ctx, name, "add", spec.Args{"name": "frozen", "by": "1"})
		require.NoError(w, err)
		w.sleep(10 * time.Second)
	})
}

func TestAPaymentIsNotInDoubtWhileThePoolRetriesIt(t *testing.T) {
	simulatePayers(t, func(w *payers) {
		n := fullNode{store: store.NewMemory(), tuning: home.Tuning{Depth: 40}}
		w.run(n, func(on attached) { w.paid(on, "first") })
		w.run(fullNode{store: n.store, tuning: n.tuning, alone: true}, func(on attached) { require.NoError(t, pay(w.ctx, on, "a")) })
		w.toggleFrozen(store.NewMemory(), "freeze")
		w.run(n, func(on attached) {
			w.requireSums(on, 1, "frozen")
			err := pay(w.ctx, on, "a")
			require.ErrorContains(t, err, "the account is frozen")
			require.NotErrorIs(t, err, spec.ErrPaymentInDoubt)
			for range 60 { // repeats must not prolong the retries
				w.sleep(time.Second)
				err = pay(w.ctx, on, "a")
			}
			require.ErrorIs(t, err, spec.ErrPaymentInDoubt)
		})
	})
}

func TestOnlyItsOwnNameRevivesAPaymentInDoubt(t *testing.T) {
	for next, sumOfFirst := range map[string]uint64{"a": 1, "in place of a": 0} {
		simulatePayers(t, func(w *payers) {
			own, other := store.NewMemory(), store.NewMemory()
			w.recordOnly(own, "a")
			w.toggleFrozen(other, "freeze")
			w.run(fullNode{store: own}, func(on attached) {
				w.requireSums(on, 1, "frozen")
				require.ErrorIs(t, pay(w.ctx, on, "a"), spec.ErrPaymentInDoubt)
			})
			w.toggleFrozen(other, "thaw")
			w.run(fullNode{store: own}, func(on attached) {
				w.requireSums(on, 2, "frozen")
				w.paid(on, next, "b")
				w.requireSums(on, sumOfFirst, "a")
			})
		})
	}
}

// exported writes the state in a stopped node's store to a file.
func (w *payers) exported(st store.Store) home.Predecessor {
	var state bytes.Buffer
	var header node.ExportHeader
	require.NoError(w, registry.Run(w.ctx, func(ctx context.Context, s *registry.Scope) error {
		defer s.Stop()
		stopped, err := w.app.Prepare(ctx, s, app.Config{Genesis: w.home.Genesis, Consensus: "tendermint", Store: st})
		if err == nil {
			header, err = stopped.Export(ctx, 0, &state)
		}
		return err
	}))
	file := filepath.Join(w.TempDir(), home.StateFile)
	require.NoError(w, os.WriteFile(file, state.Bytes(), 0o600))
	return home.Predecessor{File: file, Root: header.Root}
}

func TestARelaunchedChainRefusesTheNamesThatItsStateMayHold(t *testing.T) {
	simulatePayers(t, func(w *payers) {
		old := store.NewMemory()
		w.run(fullNode{store: old}, func(on attached) { w.paid(on, "a") })
		w.from = w.exported(old)
		w.launch(env.Now(w.ctx).Add(time.Minute)) // operators start their nodes before the chain
		w.run(fullNode{store: store.NewMemory()}, func(on attached) {
			require.ErrorIs(t, pay(w.ctx, on, "a"), spec.ErrRecordsLost)
		})
		w.sleep(time.Minute)
		w.run(fullNode{store: store.NewMemory(), other: true}, func(on attached) { w.paid(on, "of an unused account") })
	})
}

func TestARelaunchedNodeThatGetsItsStateLateRefusesThoseNamesToo(t *testing.T) {
	simulatePayers(t, func(w *payers) {
		old, st := store.NewMemory(), store.NewMemory()
		w.run(fullNode{store: old}, func(on attached) { w.paid(on, "a") })
		exported := w.exported(old)
		w.from = exported
		w.launch(env.Now(w.ctx).Add(time.Minute))
		w.from.File = "" // as in a pod, until the operator mounts the file
		w.run(fullNode{store: st}, func(attached) {})
		w.from = exported
		w.run(fullNode{store: st}, func(on attached) {
			require.ErrorIs(t, pay(w.ctx, on, "a"), spec.ErrRecordsLost)
		})
	})
}

func TestAPaymentWhoseBlockAStateSyncHasSkippedIsInDoubt(t *testing.T) {
	simulatePayers(t, func(w *payers) {
		n := fullNode{store: store.NewMemory(), tuning: home.Tuning{Retain: 150}}
		w.run(n, func(on attached) {
			require.NoError(t, pay(w.ctx, on, "a"))
			w.sleep(200 * time.Millisecond) // the validator has it, but no block
		})
		w.sleep(400 * time.Second)
		w.run(n, func(on attached) {
			require.NoError(t, stm.Await(w.ctx, func(tx *stm.Tx) bool { return on.Node.Health().Ready(tx) == nil }))
			require.ErrorIs(t, pay(w.ctx, on, "a"), spec.ErrPaymentInDoubt)
			w.paid(on, "b")
			w.requireSums(on, 1, "a")
			require.ErrorIs(t, pay(w.ctx, on, "a"), spec.ErrPaymentInDoubt)
		})
	})
}

func TestAStoreThatLacksPaymentsRefusesUnknownNames(t *testing.T) {
	simulatePayers(t, func(w *payers) {
		own, other := store.NewMemory(), store.NewMemory()
		w.run(fullNode{store: other, other: true}, func(on attached) { w.paid(on, "x", "y", "z") })
		w.run(fullNode{store: own}, func(on attached) { w.paid(on, "a") })
		older := w.restored(own)
		w.run(fullNode{store: own}, func(on attached) { w.paid(on, "b") })

		for kind, st := range []store.Store{store.NewMemory(), w.restored(other), older} {
			for range 2 { // a restart does not lift the refusal
				w.run(fullNode{store: st, resumeAt: "1"}, func(on attached) {
					err := pay(w.ctx, on, "b") // before the node has caught up
					require.ErrorIs(t, err, spec.ErrRecordsLost, kind)
					require.ErrorContains(t, err, "--payer.payments.resume-at 2")
					require.ErrorIs(t, pay(w.ctx, on, "x"), spec.ErrRecordsLost, "the name of another node's payment")
				})
			}
		}
		w.run(fullNode{store: older}, func(on attached) { w.paid(on, "a") })
		w.run(fullNode{store: w.restored(own)}, func(on attached) { w.paid(on, "a", "b", "c") })
		w.run(fullNode{store: older, resumeAt: "3"}, func(on attached) { w.paid(on, "d") })
		w.run(fullNode{store: older}, func(on attached) { w.paid(on, "e") })
	})
}

func TestSendFailsOnALedgerWithoutAccounts(t *testing.T) {
	withoutAccounts := func(p *tallyProgram) { p.Account, p.Wallet = nil, spec.Wallet{} }
	simulatePayersOf(t, withoutAccounts, func(w *payers) {
		st := store.NewMemory()
		refused := func(on attached) {
			ctx, cancel := env.WithTimeout(w.ctx, time.Minute)
			defer cancel()
			require.ErrorContains(t, pay(ctx, on, "a"), "this ledger has no accounts")
			w.sleep(10 * time.Second) // so that the checkpoint has blocks
		}
		w.run(fullNode{store: st}, refused)
		w.run(fullNode{store: w.restored(st)}, refused)
	})
}

func TestAProgramMayAlsoSignWithItsAccountKey(t *testing.T) {
	simulatePayers(t, func(w *payers) {
		st := store.NewMemory()
		w.run(fullNode{store: st}, func(on attached) {
			w.signOwn(on, 0, "before the node has caught up")
			w.paid(on, "a")
			w.signOwn(on, 2, "later")
		})
		w.run(fullNode{store: st}, func(on attached) { w.paid(on, "b", "a") })
	})
}

// Send of v0.10.0 stored nothing but the pool's journal entry.
func TestAnUpgradedStoreGoesOnAfterItsPendingPayment(t *testing.T) {
	simulatePayers(t, func(w *payers) {
		st := store.NewMemory()
		w.run(fullNode{store: st}, func(on attached) {
			w.signOwn(on, 0, "final")
			w.requireSums(on, 1, "final")
		})
		w.run(fullNode{store: st, alone: true}, func(on attached) { w.signOwn(on, 1, "pending") })
		batch := new(store.Batch)
		for _, e := range w.paymentRecords(st) {
			batch.Delete(e.Key)
		}
		ticket, err := st.Apply(w.ctx, batch, store.Durable)
		require.NoError(t, err)
		require.NoError(t, ticket.Wait(w.ctx))

		w.run(fullNode{store: st, alone: true}, func(on attached) { require.NoError(t, pay(w.ctx, on, "named")) })
		w.run(fullNode{store: st}, func(on attached) { w.requireSums(on, 1, "final", "pending", "named") })
	})
}

func TestASimulatedNodeSaysWhyItHasNoLibp2pHost(t *testing.T) {
	program := tallyLedger().Attach("a", func(_ context.Context, s *registry.Scope, on attached) ([]mesh.Session, error) {
		_, err := on.Libp2p(s)
		require.ErrorIs(t, err, spec.ErrNoLibp2p)
		return nil, err
	})
	require.ErrorContains(t, playTally(t, program, "steps: [{wait: 1s}]"), "run it without --simulate")
}
