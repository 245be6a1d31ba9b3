package client

import (
	"context"
	"iter"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/payment"
	"github.com/synodkit/synod/node/kvledger"
)

// Filter selects items of the history. Both fields are exact, and an empty one selects all items.
type Filter struct {
	Kind  string // of any event of the item
	Value string // the sender, or any value of any event; an address may have either form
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
	return page, nil
}

// Follow yields each item after a cursor exactly once, oldest first, and waits for new ones. For "" it
// begins at the node's last final block. It reconnects by itself, and ends with the loop or with one error.
// That error wraps [ErrGap] if the node has pruned the next block, or if a restore has replaced the last one.
func (c *Client) Follow(ctx context.Context, f Filter, after Cursor) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) {
		for item, err := range payment.FollowHistory(ctx, c.node, api.HistoryFilter(f), string(after), c.RetryFor) {
			if !yield(itemOf(item), err) {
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
