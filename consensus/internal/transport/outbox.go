package transport

import (
	"context"
	"slices"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

const (
	outboxRecordsMax = 1 << 15
	outboxBytesMax   = 8 << 20 // exceeded by at most one record
)

// outbox holds the records that wait for one session. What does not fit is dropped, so a slow peer
// holds up nobody else.
type outbox struct{ waiting *stm.Var[*backlog] }

// backlog is an immutable list of batches, newest first, with its totals.
type backlog struct {
	records      [][]byte
	older        *backlog
	count, bytes int
}

func newOutbox() outbox { return outbox{stm.NewVar[*backlog](nil).Label("transport.outbox")} }

// put keeps the slice of records.
func (o outbox) put(tx *stm.Tx, records ...[]byte) {
	b := &backlog{older: o.waiting.Get(tx)}
	if b.older != nil {
		b.count, b.bytes = b.older.count, b.older.bytes
	}
	n := 0
	for ; n < len(records) && b.count < outboxRecordsMax && b.bytes < outboxBytesMax; n++ {
		b.count, b.bytes = b.count+1, b.bytes+len(records[n])
	}
	b.records = records
	if n < len(records) {
		b.records = slices.Clone(records[:n])
	}
	if n > 0 {
		o.waiting.Set(tx, b)
	}
}

// take removes all records, oldest first. It does not wait.
func (o outbox) take(tx *stm.Tx) [][]byte {
	b := o.waiting.Get(tx)
	if b == nil {
		return nil
	}
	o.waiting.Set(tx, nil)
	records := make([][]byte, b.count)
	for ; b != nil; b = b.older {
		copy(records[b.count-len(b.records):], b.records)
	}
	return records
}

// drain writes the records to a session until that ends.
func (o outbox) drain(ctx context.Context, l *link) error {
	for {
		records, err := p2p.Wait(ctx, l.Session, func(tx *stm.Tx) [][]byte {
			records := o.take(tx)
			tx.Check(len(records) > 0)
			return records
		})
		if err != nil {
			return err
		}
		for _, record := range records {
			if err := l.write(record); err != nil {
				return err
			}
		}
	}
}
