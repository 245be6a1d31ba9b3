package tendermint

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/synodkit/synod/store"
)

// journal is the stored copy of what a validator has received at the current height.
//
// The rules store their lock, round and decision, but not the messages that led to them. The paper
// assumes that whatever one correct validator has received reaches all the others, and the author
// may never come back to repeat it. Without the journal, a restart could leave a lock that nobody
// can vote for, a round that nobody can follow to, or a decision without a certificate.
//
// An entry is written before the rules see its content. The store keeps the order of batches, so
// the entry is durable whenever its consequences are, without a sync of its own.
type journal struct {
	keys   [][]byte // of the stored entries
	next   uint64   // number of the next entry
	stored [][]byte // entries from before the restart that are still to be replayed
}

// An entry is a whole message, a whole decision, or headsEntry followed by messages without their
// blocks, which are stored under blockKey.
const (
	keyJournal = "tendermint/journal/"
	headsEntry = 0
	deletesMax = 10_000 // keys in one batch
)

func journalKey(h Height, n uint64) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64([]byte(keyJournal), uint64(h)), n)
}

// loadJournal reads the entries of the current height, and notes older ones for deletion.
func (h *host) loadJournal() error {
	first := journalKey(h.tip.height+1, 0)
	for e, err := range h.config.Store.Scan([]byte(keyJournal), journalKey(h.tip.height+2, 0)) {
		if err != nil {
			return err
		}
		h.journal.keys = append(h.journal.keys, e.Key)
		if bytes.Compare(e.Key, first) >= 0 {
			h.journal.stored = append(h.journal.stored, e.Value)
			h.journal.next++
		}
	}
	return nil
}

// recordMessages adds admitted messages to the journal.
func (h *host) recordMessages(ctx context.Context, messages []Message) error {
	if h.rules == nil {
		return nil
	}
	heads := append(make([]byte, 0, 1+len(messages)*headBytes), headsEntry)
	for _, m := range messages {
		if _, kept := h.blocks[m.Value]; kept || m.Kind != Proposal {
			heads = append(heads, m.Bytes()[:headBytes]...)
		} else if err := h.record(ctx, m.Bytes()); err != nil {
			return err
		}
	}
	return h.record(ctx, heads)
}

func (h *host) record(ctx context.Context, entry []byte) error {
	key := journalKey(h.tip.height+1, h.journal.next)
	h.journal.keys = append(h.journal.keys, key)
	h.journal.next++
	var b store.Batch
	b.PutShared(key, entry)
	_, err := h.config.Store.Apply(ctx, &b, store.Queued)
	return err
}

// replay hands what was received before the restart to the rules and the peers again.
func (h *host) replay(ctx context.Context) error {
	entries := h.journal.stored
	h.journal.stored = nil
	for _, entry := range entries {
		if err := h.replayEntry(ctx, entry); err != nil {
			return fmt.Errorf("tendermint: replaying the journal of height %d: %w", h.tip.height+1, err)
		}
	}
	return nil
}

func (h *host) replayEntry(ctx context.Context, entry []byte) error {
	if isDecision(entry) {
		d, err := DecodeDecision(entry)
		if err != nil {
			return err
		}
		h.learned = &d
		return h.post(ctx, learned{d.Height, d.Round, d.Value()})
	}
	raws := [][]byte{entry}
	if len(entry) > 0 && entry[0] == headsEntry {
		raws = slices.Collect(slices.Chunk(entry[1:], headBytes))
	}
	var messages []Message
	for _, raw := range raws {
		if len(raw) == headBytes && Kind(raw[0]) == Proposal {
			raw = slices.Concat(raw, h.blocks[decodeContent(raw).Value].raw)
		}
		m, err := DecodeMessage(raw)
		if err != nil {
			return err
		}
		if m.Author >= h.tip.set().Len() {
			return fmt.Errorf("%w: %v: there are %d validators", ErrMessage, m, h.tip.set().Len())
		}
		if err := h.checkOwnMessage(ctx, incoming{raw: raw}); err != nil { // the store may be a copy of another's
			return err
		}
		if h.gate.note(m) == nil {
			messages = append(messages, m)
		}
	}
	if err := h.considerAll(ctx, messages); err != nil {
		return err
	}
	return h.deliver(ctx, messages)
}

// clear adds the deletion of the entries to the batch that ends a height. What does not fit is left
// for the next height.
func (j *journal) clear(b *store.Batch) {
	n := min(len(j.keys), deletesMax)
	for _, key := range j.keys[:n] {
		b.Delete(key)
	}
	*j = journal{keys: slices.Delete(j.keys, 0, n)}
}
