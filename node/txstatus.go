package node

import (
	"context"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node/internal/txindex"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// TxStatus is what one node knows of a transaction. Another node may still hold one that is refused
// or unknown here: only the ledger's rules, such as a used nonce, end a transaction everywhere.
type TxStatus struct {
	mempool.Status

	// Final says that the block of an included transaction cannot be rolled back.
	Final bool

	// Retrying says that the node keeps a refused transaction, and offers it again if it becomes
	// valid. That lasts for up to Config.K blocks. A client must not treat it as failed.
	Retrying bool

	// SearchedFrom is the oldest block that is known not to hold an unknown or refused transaction.
	// If it is above 1, the transaction may be in an older block, which is pruned or not indexed.
	SearchedFrom chain.BlockNo
}

// TxStatus returns the status of a transaction, also after a restart and in any retained block. It
// may read the disk. If that fails, the stage is mempool.Unknown and Err is set.
//
// It never waits, so for a moment it can lack what the newest blocks have done: a transaction that they
// hold can still be pending. One whose block was just rolled back is pending too. To combine a status
// with [Node.Selection] in one transaction, ask [Node.Pool].
func (n *Node[S, X]) TxStatus(tx *stm.Tx, id chain.Hash) TxStatus { return n.parts.TxStatus(tx, id) }

func (n *assembly) TxStatus(tx *stm.Tx, id chain.Hash) TxStatus {
	s := TxStatus{Status: n.pool.Status(tx, id)}
	switch s.Stage {
	case mempool.Included:
		selected, known := n.isSelected(tx, s.At)
		if known && !selected { // the pool has no new verdict yet
			return TxStatus{Status: mempool.Status{Stage: mempool.Pending}}
		}
		s.Final = selected && s.At.BlockNo <= n.view.Finalized(tx).BlockNo
	case mempool.Refused, mempool.Unknown:
		s.Retrying = n.pool.Journaled(tx, id)
		if n.index != nil {
			s.SearchedFrom = n.index.From(tx)
		} else {
			s.SearchedFrom = n.view.Tip(tx).BlockNo + 1
		}
	}
	return s
}

// isSelected reports whether a block that the pool names is on the selected chain, and whether that is
// known. The pool may still stand on a branch that was rolled back.
func (n *assembly) isSelected(tx *stm.Tx, at chain.Tip) (selected, known bool) {
	if !n.cfg.rollsBack() {
		return true, true
	}
	f := n.view.fragment(tx)
	if at.BlockNo >= f.Anchor().BlockNo {
		_, ok := f.Index(at.Point)
		return ok, true
	}
	h, err := disk.Chain{Store: n.cfg.Store}.Header(at.BlockNo)
	if err != nil { // pruned
		_, ok := f.Index(n.pool.Snapshot(tx).Tip.Point)
		return ok, ok
	}
	return h.Tip() == at, true
}

// openPool starts the transaction index, and then the mempool, which waits for it.
func (n *assembly) openPool(ctx context.Context, s *registry.Scope) (err error) {
	var index mempool.Index = emptyIndex{}
	if !n.cfg.NoIndex {
		n.index, err = txindex.Open(ctx, txindex.Config{
			Store: n.cfg.Store, Fragment: n.view.fragment, Base: n.view.chain.Base, BlockAt: n.view.chain.BlockAt,
			Transactions: n.cfg.Ledger.Transactions,
		})
		if err == nil {
			err = s.Daemon(ctx, "txindex", func(ctx context.Context, ready func()) error { ready(); return n.index.Run(ctx) })
		}
		if err != nil {
			return err
		}
		index = n.index
	}
	n.usersPool, err = n.cfg.openPool(ctx, s, n.cfg, n.view.chain, index)
	return err
}

// emptyIndex stands in for the index under Config.NoIndex. Without one the pool would answer
// mempool.ErrUnsure, but a node's clients learn of that doubt from TxStatus.SearchedFrom.
type emptyIndex struct{}

func (emptyIndex) Lookup(*stm.Tx, chain.Hash) (chain.Tip, error) { return chain.Tip{}, nil }
func (emptyIndex) Reached(*stm.Tx, chain.BlockNo) bool           { return true }
