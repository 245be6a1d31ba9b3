package mempool

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// forgetful is a store that keeps nothing.
type forgetful struct{ *store.Memory }

func (forgetful) Apply(context.Context, *store.Batch, store.Durability) (*store.Ticket, error) {
	return store.DoneTicket(nil), nil
}

// heapBytes are what is in use after collection.
func heapBytes() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // what finalizers let go
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// flooded is what a pool takes in memory after a flood from local clients and ten peers, while blocks take what they hold of it.
func flooded(t *testing.T, l Limits, plant func(*Limits)) (bytes int) {
	const each = 256
	var blk chain.Block // the newest
	now := stm.NewVar(chain.NewFragment(genesis))
	cfg := Config[uint64, uint64]{
		Ledger: free{}, Store: forgetful{store.NewMemory()}, K: 10, Limits: l,
		Selection: func(tx *stm.Tx) (chain.Fragment, uint64) { return now.Get(tx), 0 },
		Block:     func(context.Context, chain.Point) (chain.Block, error) { return blk, nil },
	}
	before := heapBytes()
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		p, err := Open(ctx, s, cfg)
		if err != nil {
			return err
		}
		plant(&poolOf(p).cfg.Limits)
		n := uint64(0)
		flood := func() error {
			for full := 0; full < 64; n++ {
				err := p.Lane(fmt.Sprint(n%10)).Offer(ctx, freeTx(n))
				if n%16 == 0 {
					_, err = p.Submit(ctx, freeTx(n))
				}
				if errors.Is(err, ErrFull) {
					full++
				} else if err != nil && !errors.Is(err, ErrKnown) {
					return err
				}
			}
			return nil
		}
		for range 2 * l.HistoryMax / each {
			if err := flood(); err != nil {
				return err
			}
			var body []byte
			for e := range query(ctx, p.Snapshot).All() {
				if body = binary.BigEndian.AppendUint64(body, e.X); len(body) == 8*each {
					break
				}
			}
			tip := now.Load(ctx).Tip()
			h := chain.NewHeader(chain.Fields{
				Slot: tip.Point.Slot + 1, BlockNo: tip.BlockNo + 1, Prev: tip.Point.Hash, BodyHash: chain.HashOf(body), BodySize: uint32(len(body)),
			}, nil)
			f, err := now.Load(ctx).Append(h)
			if err != nil {
				return err
			}
			blk = chain.Block{Header: h, Body: body}
			if err := stm.Do(ctx, func(tx *stm.Tx) error { now.Set(tx, f.Trim(10)); return nil }); err != nil {
				return err
			}
			if err := stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(p.Lagging().Snapshot(tx).Tip == h.Tip()); return nil }); err != nil {
				return err
			}
		}
		err = flood()
		bytes = heapBytes() - before
		st := query(ctx, p.Stats)
		t.Logf("%d pending, %d of them local: %d bytes, and %d in memory", st.Count, st.Local, st.SizeBytes, bytes)
		return err
	}))
	return bytes
}

// TestFloodMemory: a pool takes no more memory than doc.go says, whatever is sent.
func TestFloodMemory(t *testing.T) {
	l := Limits{CountMax: 2048, BytesMax: 2048 * freeBytes, RemoteBytesMax: 2048 * freeBytes, LocalMax: 256, HistoryMax: 512}
	bound := (freeBytes+512)*(l.CountMax+l.LocalMax) + 256*l.HistoryMax
	require.Less(t, flooded(t, l, func(*Limits) {}), bound)
	require.Greater(t, flooded(t, l, func(l *Limits) { l.CountMax *= 4; l.BytesMax *= 4; l.RemoteMax *= 4; l.RemoteBytesMax *= 4 }), bound, "limits that are ignored")
}
