package journal

import (
	"context"
	"fmt"
	"slices"

	"github.com/synodkit/synod/consensus/host/internal/gate"
	"github.com/synodkit/synod/consensus/host/internal/records"
	"github.com/synodkit/synod/consensus/internal/wire"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// Journal is the stored copy of received facts and bodies.
type Journal struct {
	space   records.Space
	format  wire.Format
	lazy    lazyStore
	staged  []store.Op // until Published
	entries []entry
	next    uint64
	stored  []store.Entry // from before the restart, until Replay
}

type entry struct {
	key   []byte
	facts []*gate.Fact
}

const entryBytes = 1 << 20

// Open reads the stored entries, and keeps them for Replay.
func Open(space records.Space, format wire.Format) (*Journal, error) {
	j := &Journal{space: space, format: format, lazy: newLazyStore(space.Store)}
	for e, err := range space.Scan(space.Section(records.Journal)) {
		if err != nil {
			return nil, err
		}
		j.stored, j.next = append(j.stored, e), max(j.next, records.LastNumber(e.Key)+1)
	}
	return j, nil
}

// Store returns the store for the rules. It writes the published records ahead of each batch.
func (j *Journal) Store() store.Store { return j.lazy }

// Put stages a record.
func (j *Journal) Put(key, value []byte) {
	j.staged = append(j.staged, store.Op{Key: key, Value: value})
}

// Delete stages the deletion of a record.
func (j *Journal) Delete(key []byte) { j.staged = append(j.staged, store.Op{Key: key, Delete: true}) }

// Record stages entries for facts that were admitted at a height.
func (j *Journal) Record(height uint64, facts []*gate.Fact) {
	for ; len(facts) > 0; j.next++ {
		var raws [][]byte
		for size := 0; len(raws) < len(facts) && size < entryBytes; {
			raw := facts[len(raws)].Signed.Raw
			raws, size = append(raws, raw), size+len(raw)
		}
		key := j.space.Key(records.Journal, height, j.next)
		j.Put(key, j.format.EncodeEntry(raws))
		j.entries, facts = append(j.entries, entry{key, facts[:len(raws)]}), facts[len(raws):]
	}
}

// Forget deletes the entries of which every fact is outdated.
func (j *Journal) Forget(outdated func(*gate.Fact) bool) {
	j.entries = slices.DeleteFunc(j.entries, func(e entry) bool {
		if slices.ContainsFunc(e.facts, func(f *gate.Fact) bool { return !outdated(f) }) {
			return false
		}
		j.Delete(e.key)
		return true
	})
}

// Replay passes each entry from before the restart to admit, once. The entry is kept for as long as the
// facts that admit returns.
func (j *Journal) Replay(admit func(wire.Entry) ([]*gate.Fact, error)) error {
	for _, e := range j.stored {
		decoded, err := j.format.DecodeEntry(e.Value)
		if err != nil {
			return wire.Malformed(err)
		}
		facts, err := admit(decoded)
		if err != nil {
			return err
		}
		j.entries = append(j.entries, entry{e.Key, facts})
	}
	j.stored = nil
	return nil
}

// Publish hands the staged records to Store. Call it in the transaction that gives their facts to the
// rules, and call Published after that.
func (j *Journal) Publish(tx *stm.Tx) {
	if len(j.staged) > 0 {
		j.lazy.add(tx, j.staged)
	}
}

// Published forgets the staged records.
func (j *Journal) Published() { j.staged = nil }

// Tidy writes the published records if the rules have not done so for long, or never will.
func (j *Journal) Tidy(ctx context.Context, rulesWrite bool) error {
	waiting := j.lazy.waiting.Load(ctx)
	if waiting == nil || rulesWrite && waiting.bytes < lazyBytesMax {
		return nil
	}
	_, err := j.lazy.Apply(ctx, new(store.Batch), store.Queued)
	return err
}

// Flush writes the published records, and waits until the store shows them and all earlier batches.
func (j *Journal) Flush(ctx context.Context) error {
	ticket, err := j.lazy.Apply(ctx, new(store.Batch), store.Visible)
	if err != nil {
		return err
	}
	return ticket.Wait(ctx)
}

// Check returns an error if an invariant is broken.
func (j *Journal) Check() error {
	for _, e := range j.entries {
		if n := records.LastNumber(e.key); n >= j.next {
			return fmt.Errorf("journal: entry %d exists, and the next one would be %d", n, j.next)
		}
	}
	return nil
}
