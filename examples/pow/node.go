package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"strings"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/relay"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// checkHeader accepts one hash in 16. The slot must be the height, or a miner could use up all slots.
func checkHeader(h *chain.Header) error {
	if h.Hash()[0] >= 16 || h.Slot() != chain.Slot(h.BlockNo()) {
		return fmt.Errorf("header %v has too little work or a wrong slot", h)
	}
	return nil
}

// compareHeaders prefers the longer chain, and then the lower hash.
func compareHeaders(a, b *chain.Header) int {
	hashA, hashB := a.Hash(), b.Hash()
	return cmp.Or(cmp.Compare(a.BlockNo(), b.BlockNo()), bytes.Compare(hashB[:], hashA[:]))
}

type node struct {
	chain    *chainsel.Chain[[]string]
	pool     *mempool.Pool[[]string, string]
	sessions []mesh.Session
}

// start resumes the node that st holds. It mines until s is cancelled.
func start(ctx context.Context, s *registry.Scope, st store.Store) (*node, error) {
	c, err := chainsel.Open(ctx, s, chainsel.Config[[]string]{
		Genesis:        chain.Tip{Point: chain.Point{Hash: chain.HashOf([]byte("words"))}},
		Ledger:         words{},
		Store:          st,
		CheckHeader:    checkHeader,
		CompareHeaders: compareHeaders,
		K:              1000, // deeper blocks are final
	})
	if err != nil {
		return nil, err
	}
	pool, err := mempool.Open(ctx, s, mempool.Config[[]string, string]{
		Ledger: words{}, Store: st, Selection: c.Selected, Block: c.Block, K: c.K(),
	})
	if err != nil {
		return nil, err
	}
	n := &node{c, pool, append(relay.Blocks(s, c), relay.Transactions(pool))}
	s.Go("mine", n.mine)
	return n, nil
}

// mine tries ten nonces per second while words are pending.
func (n *node) mine(ctx context.Context) error {
	for env.Sleep(ctx, 100*time.Millisecond) == nil {
		var at chainsel.Selection[[]string]
		var pending mempool.Snapshot[[]string, string]
		err := stm.Do(ctx, func(tx *stm.Tx) error {
			at = n.chain.Selection(tx)
			pending = n.pool.Snapshot(tx)
			tx.Check(pending.Len > 0)
			return nil
		})
		if err != nil {
			return err
		}
		tip := at.Tip()
		body := []byte(strings.Join(pending.Fit(tip, at.State, 64<<10), " "))
		nonce := binary.BigEndian.AppendUint64(nil, env.Rand(ctx).Uint64())
		header := chain.NewHeader(chain.Fields{
			Slot: tip.Point.Slot + 1, BlockNo: tip.BlockNo + 1, Prev: tip.Point.Hash,
			BodyHash: chain.HashOf(body), BodySize: uint32(len(body)),
		}, nonce)
		if checkHeader(header) != nil {
			continue
		}
		if _, err := n.chain.AddBlock(ctx, chain.Block{Header: header, Body: body}); err != nil {
			return err
		}
	}
	return ctx.Err()
}
