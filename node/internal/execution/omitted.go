package execution

import (
	"bytes"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/mempool"
)

// A ledger's Body may omit transactions that pass Check, such as those dated tomorrow. They stay at the
// head of the pool, and must not take the room of the others.

// Fill chooses pending transactions for the block, and returns them with their body. It calls Body
// once, unless that omits enough to leave a quarter of the block empty. It then offers the rest of
// the pool in their place, until the block is full by its size or by a limit of the ledger's own.
func (b *Builder) Fill() (entries []mempool.Entry[any], body []byte) {
	entries = b.Candidates()
	body = b.Body(entries)
	if len(entries) == b.Pool.Len && b.Select == nil {
		return entries, body
	}
	held, enough := b.transactions(body), b.BodyBytesMax-b.BodyBytesMax/4
	if size := rawBytes(held); size >= enough || size == entryBytes(entries) && len(held) == len(entries) {
		return entries, body
	}
	backlog := backlog{b: b, seen: map[chain.Hash]bool{}, bytes: b.BodyBytesMax}
	backlog.note(entries)
	var rest []mempool.Entry[any]
	for kept := among(entries, held); entryBytes(kept) < enough && b.Local == nil; {
		if len(rest) == 0 {
			if rest = backlog.more(); len(rest) == 0 {
				break
			}
		}
		var fresh []mempool.Entry[any]
		if fresh, rest = b.following(kept, rest); len(fresh) == 0 {
			continue
		}
		longer := slices.Concat(kept, fresh)
		trial := b.Body(longer)
		if now := among(longer, b.transactions(trial)); len(now) > len(kept) {
			entries, body, kept = longer, trial, now
		} else if len(kept) > 0 && len(b.Includable(fresh)) > 0 {
			break // the block has reached a limit of the ledger's own
		}
	}
	return entries, body
}

// Held returns the transactions that the body of Fill holds. It does not call Body if there are no candidates.
func (b *Builder) Held() []mempool.Entry[any] {
	if len(b.Candidates()) == 0 {
		return nil
	}
	entries, body := b.Fill()
	return among(entries, b.transactions(body))
}

// following takes from the head of a line what is valid after kept, until the block is full.
func (b *Builder) following(kept, line []mempool.Entry[any]) (taken, rest []mempool.Entry[any]) {
	state, room := b.On.State, b.BodyBytesMax-entryBytes(kept)
	for _, e := range kept {
		var err error
		if state, err = b.check(state, e.X); err != nil {
			return nil, nil
		}
	}
	for i, e := range line {
		if len(e.Raw) > room && len(taken) > 0 {
			return taken, line[i:]
		}
		if next, err := b.check(state, e.X); err == nil && len(e.Raw) <= room {
			taken, state, room = append(taken, e), next, room-len(e.Raw)
		}
	}
	return taken, nil
}

// Includable returns the entries that Body takes when it is offered a block's worth at a time. It stops
// after a few offers of which Body took only some, since the ledger's own limit then fills the next blocks.
func (b *Builder) Includable(entries []mempool.Entry[any]) (taken []mempool.Entry[any]) {
	const partialOffersMax = 3
	for partial := 0; len(entries) > 0 && partial < partialOffersMax; {
		var offer []mempool.Entry[any]
		if offer, entries = b.following(nil, entries); len(offer) > 0 {
			held := among(offer, b.transactions(b.Body(offer)))
			taken = append(taken, held...)
			if len(held) > 0 && len(held) < len(offer) {
				partial++
			}
		}
	}
	return taken
}

// Omitted returns the entries that a body does not hold.
func (b *Builder) Omitted(entries []mempool.Entry[any], body []byte) []mempool.Entry[any] {
	held := b.transactions(body)
	if slices.EqualFunc(entries, held, func(e mempool.Entry[any], raw []byte) bool { return bytes.Equal(e.Raw, raw) }) {
		return nil
	}
	in := idsOf(held)
	return slices.DeleteFunc(slices.Clone(entries), func(e mempool.Entry[any]) bool { return in[e.ID] })
}

// OmittedAlone returns the entries that are valid on the parent, yet add nothing to an empty block.
func (b *Builder) OmittedAlone(entries []mempool.Entry[any]) (omitted []mempool.Entry[any]) {
	empty := len(b.transactions(b.Body(nil)))
	for i, e := range entries {
		if _, err := b.check(b.On.State, e.X); err == nil && len(b.transactions(b.Body(entries[i:i+1]))) <= empty {
			omitted = append(omitted, e)
		}
	}
	return omitted
}

// transactions returns those of a body, or none if it makes no block.
func (b *Builder) transactions(body []byte) (txs [][]byte) {
	if block, err := b.blockOf(body); err == nil {
		txs, _ = b.Executor.base.Transactions(block)
	}
	return txs
}

// among returns the entries that are among the transactions.
func among(entries []mempool.Entry[any], txs [][]byte) []mempool.Entry[any] {
	in := idsOf(txs)
	return slices.DeleteFunc(slices.Clone(entries), func(e mempool.Entry[any]) bool { return !in[e.ID] })
}

func idsOf(txs [][]byte) map[chain.Hash]bool {
	ids := make(map[chain.Hash]bool, len(txs))
	for _, raw := range txs {
		ids[chain.HashOf(raw)] = true
	}
	return ids
}

func rawBytes(txs [][]byte) (size int) {
	for _, raw := range txs {
		size += len(raw)
	}
	return size
}

func entryBytes(entries []mempool.Entry[any]) (size int) {
	for _, e := range entries {
		size += len(e.Raw)
	}
	return size
}
