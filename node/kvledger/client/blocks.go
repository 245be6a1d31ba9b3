package client

import (
	"context"
	"fmt"
	"iter"
	"strconv"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/node/kvledger"
)

const pageBlocks = 100

// Block is a final block with its results.
type Block struct {
	Height       chain.BlockNo
	Hash, Prev   chain.Hash
	Time         time.Time        // as the application saw it
	Events       []kvledger.Event // of Migrate and Begin, which run first
	Transactions []Transaction    // failed ones included
}

// Transaction is a transaction in a block.
type Transaction struct {
	ID         chain.Hash
	Action     string
	Sender     sign.PublicKey // zero for evidence and heartbeats
	Nonce, Fee uint64
	Args       map[string]string // by flag, as docs/formats.md describes them
	Receipt    kvledger.Receipt
}

// Blocks yields each final block from a height on, in order, and waits for new ones. The first block has
// height 1. It ends with the loop or with one error, which wraps [ErrGap] if the node has pruned the next block.
func (c *Client) Blocks(ctx context.Context, from chain.BlockNo) iter.Seq2[Block, error] {
	return func(yield func(Block, error) bool) {
		err := c.retry(ctx, func() error {
			_, err := c.target(ctx, chain.Hash{})
			return err
		})
		cursor := cursor{node: c.node, next: max(uint64(from), 1)}
		for err == nil {
			var page []Block
			err = c.retry(ctx, func() (err error) {
				page, err = cursor.read(ctx)
				return err
			})
			for _, b := range page {
				if err = ctx.Err(); err != nil {
					break
				}
				if !yield(b, nil) {
					return
				}
			}
		}
		yield(Block{}, err)
	}
}

// cursor reads consecutive final blocks.
type cursor struct {
	node   *api.Client
	next   uint64
	prev   chain.Hash // zero before the first block
	failed bool       // the last page may have been too large, or too slow
}

// read returns at least one block, or an error: errWaiting while the next one is not final.
func (c *cursor) read(ctx context.Context) (blocks []Block, _ error) {
	status, err := c.node.Status(ctx)
	if err != nil {
		return nil, err
	}
	if status.Final < c.next {
		return nil, errWaiting
	}
	limit := min(status.Final-c.next+1, pageBlocks)
	if c.failed {
		limit = 1
	}
	page, err := api.Get[api.Blocks](ctx, c.node, fmt.Sprintf("/chain?from=%d&limit=%d", c.next, limit))
	c.failed = err != nil
	if err != nil {
		return nil, err
	}
	for _, listed := range page.Blocks {
		if listed.Height > page.Final { // behind a load balancer, the status may be another node's
			break
		}
		b, err := c.advance(listed)
		if err != nil {
			return nil, permanent{err}
		}
		blocks = append(blocks, b)
	}
	if len(blocks) == 0 {
		return nil, errWaiting
	}
	return blocks, nil
}

func (c *cursor) advance(listed api.Block) (Block, error) {
	if listed.Height != c.next {
		return Block{}, fmt.Errorf("%w: want block %d, but the node goes on with %d", ErrGap, c.next, listed.Height)
	}
	if c.prev != (chain.Hash{}) && listed.Prev != c.prev {
		return Block{}, fmt.Errorf("%w: block %d follows %v instead of %v, so it is of another chain", ErrGap, c.next, listed.Prev, c.prev)
	}
	b := Block{
		Height: chain.BlockNo(listed.Height), Hash: listed.Hash, Prev: listed.Prev,
		Time: listed.Time.Truncate(time.Second), Events: eventsOf(listed.Events),
	}
	for _, t := range listed.Transfers {
		if t.Receipt == nil {
			return Block{}, fmt.Errorf("client: the node lists transaction %v without its receipt", t.Hash)
		}
		b.Transactions = append(b.Transactions, transactionOf(t))
	}
	c.next++
	c.prev = b.Hash
	return b, nil
}

func transactionOf(t api.Transfer) Transaction {
	x := Transaction{ID: t.Hash, Args: map[string]string{}, Receipt: receiptOf(*t.Receipt)}
	for name := range t.Fields {
		switch text := t.Text(name); name { // the node has made these texts from such values
		case "action":
			x.Action = text
		case "from":
			_ = x.Sender.UnmarshalText([]byte(text))
		case "nonce":
			x.Nonce, _ = strconv.ParseUint(text, 10, 64)
		case "fee":
			x.Fee, _ = strconv.ParseUint(text, 10, 64)
		default:
			x.Args[name] = text
		}
	}
	return x
}

func receiptOf(r api.Result) kvledger.Receipt {
	return kvledger.Receipt{Failure: r.Failure, Reason: r.Reason, Events: eventsOf(r.Events)}
}

func eventsOf(listed []api.ResultEvent) (events []kvledger.Event) {
	for _, e := range listed {
		kind, values := e.Exact()
		events = append(events, kvledger.Event{Kind: kind, Values: values})
	}
	return events
}
