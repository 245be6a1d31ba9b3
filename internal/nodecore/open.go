package nodecore

import (
	"context"
	"io"
	"iter"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/erase"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/trace"
)

// Ledger is bftchain.Ledger.
type Ledger[S, X any] interface {
	chainsel.Ledger[S]
	mempool.Ledger[S, X]
	Body(txs [][]byte) []byte
	Encode(s S) iter.Seq[[]byte]
	Decode(r io.Reader, after chain.Block) (S, error)
}

// Config holds what does not depend on the ledger's types. The fields are as in bftchain.Config.
type Config struct {
	Hosting *Hosting
	Engine  Engine // the one that hosted.New has made for Hosting

	Genesis       chain.Genesis
	Store         store.Store
	SnapshotEvery int
	Retain        int
	Limits        mempool.Limits

	TraceChain     trace.Tracer[chainsel.Event]
	TracePool      trace.Tracer[mempool.Event]
	TraceConsensus trace.Tracer[host.Event]
}

// Open resumes the core in c.Store, or begins at the genesis. The core runs until s ends, and a failure
// of the engine, the ledger or the store ends s.
func Open[S, X any](ctx context.Context, s *registry.Scope, l Ledger[S, X], initial S, c Config) (*chainsel.Chain[S], *mempool.Pool[S, X], error) {
	var blocks *chainsel.Chain[S]
	var pool *mempool.Pool[S, X]
	e := Erased{
		Config: c, Ledger: erasedLedger[S, X]{l}, Initial: initial,
		Body: l.Body, Encode: erase.Encoder(l.Encode), Decode: erase.Decoder(l.Decode),
	}
	e.Verifier, _ = l.(mempool.BatchVerifier)
	if d, ok := l.(mempool.Describer[X]); ok {
		e.Traits = func(x any) mempool.Traits { return d.Traits(erase.To[X](x)) }
	}
	// All instances of Chain have one underlying type, as have those of Pool.
	e.OpenPool = func(ctx context.Context, on *chainsel.Chain[any]) (_ *mempool.Pool[any, any], err error) {
		blocks = (*chainsel.Chain[S])(on)
		pool, err = mempool.Open(ctx, s, mempool.Config[S, X]{
			Ledger: l, Store: c.Store, Limits: c.Limits, Tracer: c.TracePool,
			Selection: blocks.Selected, Block: blocks.Block, BlockAt: blocks.BlockAt, K: blocks.K(), Final: true,
		})
		return (*mempool.Pool[any, any])(pool), err
	}
	if err := c.Engine.openCore(ctx, s, e); err != nil {
		return nil, nil, err
	}
	return blocks, pool, nil
}
