package nodecore

import (
	"context"
	"io"
	"iter"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/internal/erase"
	"github.com/synodkit/synod/mempool"
)

// Erased is the arguments of [Open], with any for the types of states and transactions.
type Erased struct {
	Config

	Ledger  ErasedLedger
	Initial any
	Body    func(txs [][]byte) []byte
	Encode  func(any) iter.Seq[[]byte]
	Decode  func(r io.Reader, after chain.Block) (any, error)

	// These are nil if the ledger lacks the interface.
	Verifier mempool.BatchVerifier
	Traits   func(x any) mempool.Traits // of a mempool.Describer

	// OpenPool opens the pool on the program's own ledger, whose optional interfaces the pool needs.
	OpenPool func(context.Context, *chainsel.Chain[any]) (*mempool.Pool[any, any], error)
}

// ErasedLedger is what the chain and the pool ask of a ledger.
type ErasedLedger interface {
	chainsel.Ledger[any]
	mempool.Ledger[any, any]
}

type erasedLedger[S, X any] struct{ typed Ledger[S, X] }

func (l erasedLedger[S, X]) Apply(s any, b chain.Block) (any, error) {
	after, err := l.typed.Apply(erase.To[S](s), b)
	return after, withoutHalt(err)
}

func (l erasedLedger[S, X]) Parse(raw []byte) (any, error) { return l.typed.Parse(raw) }

func (l erasedLedger[S, X]) Check(s, x any) (any, error) {
	return l.typed.Check(erase.To[S](s), erase.To[X](x))
}

func (l erasedLedger[S, X]) Transactions(b chain.Block) ([][]byte, error) {
	return l.typed.Transactions(b)
}
