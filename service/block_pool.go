package service

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/service/internal/session"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
)

// The first byte of an item. A nonce and its body follow. The values are stored.
const (
	batchItem byte = iota
	barrierItem
	approvalItem
)

const (
	itemHeadBytes   = 1 + nonceBytes
	itemBytesMax    = itemHeadBytes + session.BatchBytesMax
	itemOverhead    = 1 << 10 // counted for each item, which bounds their number
	payloadBytesMax = itemBytesMax + itemOverhead
	payloadItemsMax = payloadBytesMax / itemOverhead
	originBytesMax  = 4 * payloadBytesMax // pending from one member
	recentItems     = 4096                // applied items that are recognized if they arrive late
)

// item is a request that waits for a block.
type item struct {
	raw     []byte
	hash    chain.Hash
	origin  ID
	expires time.Time
	offered int                        // its commands, if another member has sent it
	outcome *stm.Var[*proposalOutcome] // nil unless it is this replica's

	read  func(context.Context) ([]byte, error) // of an ordered read; see answerReads
	clock *item                                 // that this replica has put before a shared item, and that is of no use after it
}

func newItem(raw []byte, origin ID, expires time.Time) *item {
	return &item{raw: raw, hash: chain.HashOf(raw), origin: origin, expires: expires}
}

func (i *item) size() int { return itemOverhead + len(i.raw) }

// joinItems returns a payload. Two payloads in a row are a payload too.
func joinItems(items []*item) (payload []byte) {
	for _, i := range items {
		payload = cbor.AppendBytes(payload, i.raw)
	}
	return payload
}

// splitItems returns the items of a payload, as parts of it.
func splitItems(payload []byte, limit int) (items [][]byte, _ error) {
	for r := cbor.NewReader("payload", payload); len(r.Rest()) > 0; {
		raw := r.Bytes(itemBytesMax)
		if r.Err() != nil || len(raw) < itemHeadBytes || raw[0] > approvalItem || len(items) == limit {
			return nil, fmt.Errorf("%w: item %d of the payload is malformed or one too many", ErrInvalid, len(items))
		}
		items = append(items, raw)
	}
	return items, nil
}

// itemPool holds the items that are not applied yet. An origin repeats what is dropped here.
type itemPool struct {
	state   *stm.Var[poolState]
	offered *stm.Var[offers] // pending is the sum of item.offered
}

type poolState struct {
	items  persist.Seq[*item] // by arrival
	places persist.Trie[chain.Hash, uint64]
	bytes  persist.Trie[ID, int]
	recent [2]persist.Trie[chain.Hash, struct{}] // newest first
}

func newItemPool(offered *stm.Var[offers]) *itemPool {
	return &itemPool{stm.NewVar(poolState{}).Label("service items"), offered}
}

// add reports false if the item's origin has used up its room. It ignores an item that is pending or was
// recently applied, and reports true for it.
func (p *itemPool) add(tx *stm.Tx, i *item) bool {
	s := p.state.Get(tx)
	_, pending := s.places.Get(i.hash)
	_, applied := s.recent[0].Get(i.hash)
	_, appliedEarlier := s.recent[1].Get(i.hash)
	if pending || applied || appliedEarlier {
		return true
	}
	used, _ := s.bytes.Get(i.origin)
	if used+i.size() > originBytesMax {
		return false
	}
	p.state.Set(tx, poolState{s.items.Append(i), s.places.Set(i.hash, s.items.Hi()), s.bytes.Set(i.origin, used+i.size()), s.recent})
	if i.offered > 0 {
		p.offered.Set(tx, offers{p.offered.Get(tx).pending + i.offered, env.Time(tx)})
	}
	return true
}

// remove returns the item, or nil if it is not pending.
func (p *itemPool) remove(tx *stm.Tx, hash chain.Hash) *item {
	s := p.state.Get(tx)
	place, ok := s.places.Get(hash)
	if !ok {
		return nil
	}
	i, _ := s.items.Get(place)
	if used, _ := s.bytes.Get(i.origin); used > i.size() {
		s.bytes = s.bytes.Set(i.origin, used-i.size())
	} else {
		s.bytes = s.bytes.Delete(i.origin)
	}
	if s.items, s.places = s.items.Delete(place), s.places.Delete(hash); s.items.Len() == 0 {
		s.items = s.items.Drop(s.items.Hi())
	}
	p.state.Set(tx, s)
	o := p.offered.Get(tx)
	if i.offered > 0 {
		p.offered.Set(tx, offers{o.pending - i.offered, o.at})
	}
	return i
}

// finish removes an item, and answers it if it is this replica's.
func (p *itemPool) finish(tx *stm.Tx, hash chain.Hash, outcome proposalOutcome) {
	if i := p.remove(tx, hash); i != nil && i.outcome != nil {
		i.outcome.Set(tx, &outcome)
		if i.clock != nil {
			p.remove(tx, i.clock.hash)
		}
	}
	s := p.state.Get(tx)
	if s.recent[0].Len() >= recentItems {
		s.recent = [2]persist.Trie[chain.Hash, struct{}]{1: s.recent[0]}
	}
	s.recent[0] = s.recent[0].Set(hash, struct{}{})
	p.state.Set(tx, s)
}

// abandon fails the items for which drop is true, up to the first for which it is not.
func (p *itemPool) abandon(tx *stm.Tx, why string, drop func(*item) bool) {
	for _, i := range p.state.Get(tx).items.All() {
		if !drop(i) {
			return
		}
		p.finish(tx, i.hash, proposalOutcome{err: unavailable("%s", why)})
	}
}

func (p *itemPool) expire(tx *stm.Tx) {
	p.abandon(tx, "the request was not decided in time", func(i *item) bool { return i.expires.Before(env.Time(tx)) })
}

// keepOnly drops the offers of others than these members, which a replica accepts while it lags.
func (p *itemPool) keepOnly(tx *stm.Tx, members []Member) {
	for _, i := range p.state.Get(tx).items.All() {
		if i.outcome == nil && !hasMember(members, i.origin) {
			p.remove(tx, i.hash)
		}
	}
}

// receive adds the items that another member offers, but no batches if that is read-only.
func (p *itemPool) receive(ctx context.Context, origin ID, readOnly bool, payload []byte, lifetime time.Duration) error {
	parts, err := splitItems(payload, payloadItemsMax)
	if err != nil {
		return err
	}
	var items []*item
	for _, raw := range parts {
		if readOnly && raw[0] == batchItem {
			continue
		}
		i := newItem(bytes.Clone(raw), origin, env.Now(ctx).Add(lifetime))
		i.offered, items = commandsIn(raw), append(items, i)
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		p.expire(tx)
		for _, i := range items {
			if !p.add(tx, i) {
				return unavailable("more than %d bytes of requests from %s are pending", originBytesMax, origin)
			}
		}
		return nil
	})
}

func (p *itemPool) hasWork(tx *stm.Tx) bool { return p.state.Get(tx).items.Len() > 0 }

// gather returns the wanted items from a place on, as far as they fit, and the place after them.
func (p *itemPool) gather(tx *stm.Tx, from uint64, room int, wanted func(*item) bool) (items []*item, next uint64) {
	all := p.state.Get(tx).items
	for place, i := range all.From(from) {
		if !wanted(i) {
			continue
		}
		if room -= i.size(); room < 0 {
			return items, place
		}
		items = append(items, i)
	}
	return items, all.Hi()
}
