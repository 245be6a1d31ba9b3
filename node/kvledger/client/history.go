package client

import (
	"context"
	"iter"
	"log/slog"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/payment"
	"github.com/synodkit/synod/node/kvledger"
)

// Filter selects items of the history. An empty field selects all items.
type Filter struct {
	Kind  string // of any event of the item
	Value string // the sender, or any value of any event; an address may have any spelling
}

// Cursor is a place in the history. Every node of the chain takes it, so it can be stored.
type Cursor string

// Beginning is the place before the first block.
const Beginning Cursor = api.HistoryStart

// Item is a transaction of a final block, failed ones included, or one event of Migrate or Begin.
type Item struct {
	Cursor  Cursor
	Height  chain.BlockNo
	Time    time.Time      // as the application saw it
	ID      chain.Hash     // zero for an event of Migrate or Begin, as are Action and Sender
	Action  string         // as in [Transaction]
	Sender  sign.PublicKey // zero for evidence
	Receipt kvledger.Receipt
}

// HistoryPage is a part of the history.
type HistoryPage struct {
	Items  []Item        // up to 100, newest first; a page can be short or empty although it has Next
	Next   Cursor        // for the older items; empty if the node has none
	Since  chain.BlockNo // the node lacks the blocks up to this one
	Height chain.BlockNo // of the last block in the node's history
	Latest Cursor        // the end of that block, at which [Client.Follow] continues the newest page

	// Truncated has the heights in the page's range at which Migrate or Begin has lost events, if the filter
	// has a Kind. Any other page has an item with the event "truncated" for each.
	Truncated []chain.BlockNo
}

// History returns the items before a cursor, or the newest for "". The node must run with --history.
// The error wraps [ErrGap] if a restore has replaced the cursor's block.
func (c *Client) History(ctx context.Context, f Filter, before Cursor) (HistoryPage, error) {
	listed, err := payment.HistoryPage(ctx, c.node, api.HistoryFilter(f), string(before), c.RetryFor)
	if err != nil {
		return HistoryPage{}, err
	}
	page := HistoryPage{Next: Cursor(listed.Next), Since: chain.BlockNo(listed.Since), Height: chain.BlockNo(listed.Height), Latest: Cursor(listed.Latest)}
	for _, item := range listed.Items {
		page.Items = append(page.Items, itemOf(item))
	}
	for _, height := range listed.Truncated {
		page.Truncated = append(page.Truncated, chain.BlockNo(height))
	}
	return page, nil
}

// Follow yields each item after a cursor exactly once, oldest first, and waits for new ones. For "" it
// begins at the node's last final block. It reconnects by itself, and ends with the loop or with one error.
// That error wraps [ErrGap] if the node has pruned the next block, or if a restore has replaced the last one.
//
// If the filter has a Kind, Follow logs a warning for each block that has lost events. A program that
// acts on those blocks, or that stores its cursor, needs [Client.FollowProgress].
func (c *Client) Follow(ctx context.Context, f Filter, after Cursor) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) {
		for p, err := range c.FollowProgress(ctx, f, after) {
			switch {
			case err != nil:
				yield(Item{}, err)
				return
			case p.Truncated:
				slog.WarnContext(ctx, "a block has lost events, which may have had the followed kind", "height", p.Height, "kind", f.Kind)
			case p.Item != nil && !yield(*p.Item, nil):
				return
			}
		}
	}
}

// Progress is a step of a stream. One with neither Item nor Truncated is the end of a block.
type Progress struct {
	Cursor    Cursor        // all items up to here have been yielded
	Height    chain.BlockNo // of the cursor's block
	Item      *Item         // the item at the cursor, if there is one
	Truncated bool          // the block is one of [HistoryPage.Truncated]
}

// FollowProgress is like [Client.Follow], but also yields the newest cursor while no item matches. Store each
// cursor, since the node may prune the block of a quiet account's last item.
func (c *Client) FollowProgress(ctx context.Context, f Filter, after Cursor) iter.Seq2[Progress, error] {
	return func(yield func(Progress, error) bool) {
		for event, err := range payment.FollowHistory(ctx, c.node, api.HistoryFilter(f), string(after), c.RetryFor) {
			p := Progress{Cursor: Cursor(event.Cursor), Height: chain.BlockNo(event.Height()), Truncated: event.Truncated}
			if event.Item != nil {
				p.Item = new(itemOf(*event.Item))
			}
			if !yield(p, err) {
				return
			}
		}
	}
}

func itemOf(listed api.HistoryItem) Item {
	item := Item{
		Cursor: Cursor(listed.Cursor), Height: chain.BlockNo(listed.Height), Time: listed.Time.Truncate(time.Second),
		ID: listed.Tx, Action: listed.Action, Receipt: receiptOf(listed.Receipt),
	}
	_ = item.Sender.UnmarshalText([]byte(listed.From)) // an item without a sender keeps the zero key
	return item
}
