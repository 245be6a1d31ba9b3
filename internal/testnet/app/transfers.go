package app

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/fault"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/stm"
)

// Submit takes a transfer: without an error it is durable here. A pending one is taken again, so that who has not heard the answer may ask again; one that
// is in a block is not. An *api.InvalidError is the transfer's fault.
func (n *Node) Submit(ctx context.Context, raw []byte) (chain.Hash, error) {
	return chain.HashOf(raw), n.submit(ctx, [][]byte{raw})[0]
}

func (n *Node) submit(ctx context.Context, raws [][]byte) []error {
	errs, fresh, places := make([]error, len(raws)), make([][]byte, 0, len(raws)), make([]int, 0, len(raws))
	for i, raw := range raws {
		if errs[i] = n.screen(ctx, chain.HashOf(raw)); errs[i] == nil {
			fresh, places = append(fresh, raw), append(places, i)
		}
	}
	before := stm.Peek(ctx, n.Core.Tip)
	for i, r := range n.admit(ctx, fresh) {
		if errors.Is(r.Err, mempool.ErrMalformed) || errors.Is(r.Err, mempool.ErrRefused) {
			r.Err = &api.InvalidError{Reason: reason(r.Err)}
		} else if r.Err == nil {
			r.Err = n.included(ctx, r.ID, false, before.BlockNo) // a later block may stem from this submission
		}
		errs[places[i]] = r.Err
	}
	return errs
}

// screen returns an injected fault, or an error for a transfer that is in a block already.
func (n *Node) screen(ctx context.Context, id chain.Hash) error {
	if in := n.cfg.Faults; in != nil {
		if err := in.Check(ctx, fault.TxSubmit); err != nil {
			return err
		}
	}
	return n.included(ctx, id, true, math.MaxUint64)
}

// included returns an error for a transfer that is in a block up to a height, and that the pool does,
// or does not, have in memory. Asking the latter only after the submission spares new transfers a read
// of the index.
func (n *Node) included(ctx context.Context, id chain.Hash, inMemory bool, upTo chain.BlockNo) error {
	t, err := stm.Query(ctx, func(tx *stm.Tx) (t api.Tx) {
		if n.pool.Has(tx, id) == inMemory {
			t = n.Tx(tx, id)
		}
		return t
	})
	if err == nil && t.Stage == api.Included && t.Block.Height <= uint64(upTo) {
		return &api.InvalidError{Reason: &api.IncludedError{Tx: t}}
	}
	return nil
}

// reason is what the ledger said.
func reason(err error) error {
	var malformed *mempool.MalformedError
	var refused *mempool.RefusedError
	switch {
	case errors.As(err, &malformed):
		return malformed.Err
	case errors.As(err, &refused):
		return refused.Err
	}
	return err
}

// Tx is what the node knows of a transfer.
func (n *Node) Tx(tx *stm.Tx, id chain.Hash) api.Tx {
	s := n.Core.TxStatus(tx, id)
	t := api.Tx{Hash: id, Stage: api.Unknown, Final: s.Final, Retrying: s.Retrying}
	if s.SearchedFrom > 1 {
		t.SearchedFrom = uint64(s.SearchedFrom)
	}
	if s.Err != nil {
		t.Reason = fmt.Sprint(reason(s.Err))
		if n.public && (s.Stage == mempool.Unknown || errors.Is(s.Err, ledger.ErrLocal)) { // the node has failed
			t.Reason = api.PublicReason(t.Reason)
		}
	}
	switch s.Stage {
	case mempool.Pending:
		t.Stage = api.Pending
	case mempool.Queued:
		t.Stage = api.Queued
	case mempool.Included:
		t.Stage, t.Block = api.Included, &api.Place{Height: uint64(s.At.BlockNo), Slot: uint64(s.At.Point.Slot), Hash: s.At.Point.Hash}
	case mempool.Refused:
		t.Stage = api.Refused
	}
	return t
}

// Account is what an address has on the selected chain, and its next nonce after what is pending here.
func (n *Node) Account(ctx context.Context, address string) (api.Account, error) {
	address, err := n.app.ParseAddress(address)
	if err != nil {
		return api.Account{}, &api.InvalidError{Reason: err}
	}
	has, err := n.states.account(ctx, address)
	return api.Account{Address: address, Balance: has.Balance, Next: has.Next}, err
}
