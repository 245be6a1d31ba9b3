package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/internal/keyclaim"
	"github.com/synodkit/synod/internal/nodecore"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node/internal/execution"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// coreEntry lets package nodecore call openCore through an Engine, since an exported function would be public API.
type coreEntry = nodecore.Entry[coreOpener]

var _ nodecore.Engine = (*Engine)(nil)

// coreOpener implements nodecore.Opener.
type coreOpener struct{}

// OpenCore is not inlined, so that importers do not compile the types that it names.
//
//go:noinline
func (coreOpener) OpenCore(ctx context.Context, s *registry.Scope, erased any) error {
	return openCore(ctx, s, erased.(nodecore.Erased))
}

// openCore runs a core without a network, for package bftchain.
func openCore(ctx context.Context, s *registry.Scope, e nodecore.Erased) (err error) {
	cfg := coreSettings(e)
	if err := cfg.complete(); err != nil {
		return err
	}
	c := &core{cfg: cfg, alerts: newAlerts(nil), certificates: certificateStore{cfg.Store}}
	if c.view, err = newChainView(cfg); err != nil {
		return err
	}
	// Unlike a node, the core leaves the keys of a peer ledger to the program.
	prefixes := append([]string{"node/", disk.Prefix, "mempool/"}, cfg.Engine.KeyPrefixes...)
	if c.keys, err = keyclaim.Take(ctx, cfg.Store, "a BFT chain", prefixes...); err != nil {
		return fmt.Errorf("bftchain: %w", err)
	}
	return c.keys.Open(func() error { return c.launchAlone(c.keys.Within(ctx), s, e) })
}

// coreSettings leaves out the ledger's roots, stake and halts, which package bftchain has never obeyed.
func coreSettings(e nodecore.Erased) *settings {
	cfg := &settings{
		Options: Options{
			Genesis: e.Genesis, Store: e.Store, Engine: e.Engine.(*Engine), SnapshotEvery: e.SnapshotEvery, Retain: e.Retain,
			K:            1,                         // the least, since nothing is rolled back
			BodyBytesMax: execution.DerivedBytesMax, // leaves room for what Body adds
			Trace:        Tracers{Chain: e.TraceChain, Consensus: e.TraceConsensus},
		},
		Ledger: rawBodyLedger{e.Ledger}, Initial: e.Initial, Encode: e.Encode, Decode: e.Decode,
		extensions: execution.Extensions{RawBody: e.Body, Verifier: e.Verifier},
		offline:    true, alone: e.Hosting,
	}
	if e.Traits != nil {
		cfg.extensions.Describer = erasedDescriber(e.Traits)
	}
	return cfg
}

// rawBodyLedger is a ledger whose bodies come from execution.Extensions.RawBody.
type rawBodyLedger struct{ nodecore.ErasedLedger }

func (rawBodyLedger) Body(any, chain.Slot, []any) []byte {
	panic("node: the bodies of a BFT chain are made from the bytes of transactions")
}

// launchAlone opens the store's contents and starts the core's tasks, in the order of assembly.launch.
func (c *core) launchAlone(ctx context.Context, s *registry.Scope, e nodecore.Erased) error {
	if err := c.keys.Keep(s); err != nil {
		return err
	}
	guard, err := openStoreGuard(ctx, c.cfg)
	if err != nil {
		return err
	}
	if err := checkIdentity(ctx, c.cfg.Store, c.cfg.Genesis, c.cfg.Engine); err != nil {
		return err
	}
	if err := checkNoCertificates(c.cfg.Store); err != nil {
		return err
	}
	if c.view.chain, err = chainsel.Open(ctx, s, c.view.chainConfig()); err != nil {
		return err
	}
	if c.usersPool, err = e.OpenPool(ctx, c.view.chain); err != nil {
		return err
	}
	c.connectCore()
	if err := guard.start(ctx, s); err != nil {
		return err
	}
	return s.Daemon(ctx, "replica", c.runAlone) // s does not wait for a daemon, so the core ends with it
}

// runAlone runs the core's tasks.
func (c *core) runAlone(ctx context.Context, ready func()) error {
	err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		process.WatchStore(s, c.cfg.Store)
		s.Go("audit", c.proposer.audit)
		s.Go("failure", c.alerts.awaitFailure)
		s.Go("engine", func(ctx context.Context) error { return c.runEngine(ctx, newCoreTree(c)) })
		// The program gets the replica, whose queries would wait for the chain until then.
		_ = stm.Await(ctx, c.cfg.alone.Started) // the task that has failed reports why
		ready()
		return nil
	})
	// The chain and the pool report their own failures. Otherwise they close because the scope ends.
	if errors.Is(err, chainsel.ErrClosed) || errors.Is(err, mempool.ErrClosed) {
		return nil
	}
	return err
}
