package compare

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/stm"
)

// adoption is a block of a machine's chain.
type adoption struct {
	hash chain.Hash
	txs  int
	at   time.Time // when its execution ended
}

// followBlocks keeps m.blocks current, and charges each block to the processor.
func (m *machine) followBlocks(ctx context.Context) (err error) {
	for err == nil || errors.Is(err, chainsel.ErrNotFound) { // a rollback has overtaken it
		var tip chain.Tip
		tip, err = stm.Query(ctx, func(tx *stm.Tx) chain.Tip {
			tx.Check(m.node.Core.Tip(tx) != m.followed.Get(tx))
			return m.node.Core.Tip(tx)
		})
		if err == nil {
			err = m.adopt(ctx, tip)
		}
	}
	return err
}

func (m *machine) adopt(ctx context.Context, tip chain.Tip) error {
	var fresh []chain.Block
	n, hash := int(tip.BlockNo), tip.Point.Hash
	for ; n > 0 && (n > len(m.blocks) || m.blocks[n-1].hash != hash); n-- {
		h, err := m.node.Chain.At(ctx, chain.BlockNo(n))
		if err != nil {
			return err
		}
		b, err := m.node.Chain.Block(ctx, chain.Point{Slot: h.Slot(), Hash: hash})
		if err != nil {
			return err
		}
		fresh, hash = append(fresh, b), h.Prev()
	}
	m.blocks = m.blocks[:n]
	for _, b := range slices.Backward(fresh) {
		txs, err := m.node.Transactions(b)
		if err != nil {
			return err
		}
		m.cpu.hash(ctx, len(b.Body))
		m.cpu.charge(ctx, time.Duration(len(txs))*m.cpu.costs.Verify)
		m.blocks = append(m.blocks, adoption{b.Header.Hash(), len(txs), m.cpu.free})
	}
	return stm.Do(ctx, func(tx *stm.Tx) error { m.followed.Set(tx, tip); return nil })
}

// steadyRate returns the transactions per second and per block while blocks took a backlog, which came
// at began. It leaves out the first eighth, while pipelines fill, and the last third, when some
// proposers have run out of work. The wait for finality is no part of it either.
func steadyRate(blocks []adoption, began time.Time, backlog int) (perSecond, perBlock float64) {
	type progress struct {
		at          time.Time
		txs, blocks int
	}
	from, to := progress{at: began}, progress{at: began}
	for i, b := range blocks {
		if b.txs == 0 {
			continue
		}
		if b.at.After(to.at) { // blocks of one instant stay together
			if 3*to.txs >= 2*backlog {
				break
			}
			if 8*from.txs < backlog {
				from = to
			}
		}
		to = progress{b.at, to.txs + b.txs, i + 1}
	}
	txs := float64(to.txs - from.txs)
	return txs / max(to.at.Sub(from.at), time.Microsecond).Seconds(), txs / float64(max(to.blocks-from.blocks, 1))
}
