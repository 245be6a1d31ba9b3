package stamps

import (
	"context"
	"errors"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/bftchain"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// Config describes a node. Start sets its Ledger.
type Config = bftchain.Config[State, chain.Hash]

// Node is a running validator or follower.
type Node struct {
	*bftchain.Node[State, chain.Hash]
	genesis chain.Genesis
}

// Start resumes the node in its store, and runs it until s ends.
func Start(ctx context.Context, s *registry.Scope, c Config) (*Node, error) {
	c.Ledger = ledger{}
	n, err := bftchain.Open(ctx, s, c)
	if err != nil {
		return nil, err
	}
	return &Node{n, c.Genesis}, nil
}

// Stamp returns the time of a digest's stamp. If the digest has none, Stamp waits until one is final.
func (n *Node) Stamp(ctx context.Context, digest chain.Hash) (time.Time, error) {
	_, err := n.Pool.Submit(ctx, digest[:])
	// The pool is unsure about a refusal if it has skipped blocks. This ledger has only one reason to refuse.
	stamped := errors.Is(err, errStamped) || errors.Is(err, mempool.ErrUnsure)
	if err != nil && !stamped {
		return time.Time{}, err
	}
	return stm.Query(ctx, func(tx *stm.Tx) time.Time {
		slot, found := n.Chain.Selection(tx).State.Get(digest)
		tx.Check(found)
		return n.genesis.SlotStart(slot)
	})
}
