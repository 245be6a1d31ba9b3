package host

import (
	"context"
	"iter"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/internal/wire"
)

// Mempool holds transactions that reach the replicas apart from consensus. With it, a payload over
// 16 KiB travels as a compact block: a receiver takes the transactions from its own Mempool and fetches
// only those that it lacks. A wrong result costs bandwidth and nothing else.
//
// The sessions call the methods concurrently with those of the App. They must not block, and neither
// side may change the bytes.
type Mempool interface {
	// Transactions returns those of a payload, in order. Only those whose bytes occur in it are saved.
	Transactions(ctx context.Context, payload []byte) [][]byte
	// Pending returns the transactions that wait for a block, each with its chain.HashOf.
	Pending(ctx context.Context) iter.Seq2[chain.Hash, []byte]
}

// bodyMempool is a Mempool for the transport, whose payloads are whole bodies.
type bodyMempool struct {
	Mempool
	format wire.Format
}

func (m bodyMempool) Transactions(ctx context.Context, raw []byte) [][]byte {
	body, err := m.format.DecodeBody(raw)
	if err != nil {
		return nil
	}
	return m.Mempool.Transactions(ctx, body.Payload)
}
