package chains

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/app"
	nodehistory "github.com/synodkit/synod/internal/testnet/history"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/sim/lifecycle/internal/trial"
)

const oracleIndex = "the history shows the blocks"

// indexPrefix begins the keys of a node's history.
const indexPrefix = nodehistory.Prefix

// indexPatience is how many slots a healthy node's history may lag, or fail.
const indexPatience = 100

// checkIndex compares what a node serves at /history with what it serves at /chain: all items, and those of one account.
func checkIndex(ctx context.Context, w *network, m *member, n *app.Node, height chain.BlockNo) error {
	account := m.running.Address(w.probe().key.Public())
	for _, value := range []string{"", account} {
		var listed api.HistoryPage
		var blocks []api.Block
		err := w.await(ctx, oracleIndex, indexPatience*w.slot, func() (err error) {
			if m.node != n {
				return nil
			}
			if listed, blocks, err = readIndexAndBlocks(ctx, n, value, height); err != nil {
				return fmt.Errorf("%s: %w", m.name, err)
			}
			return nil
		})
		if err != nil || m.node != n {
			return err
		}
		if err := compareItems(listed.Items, itemsOf(m.running, blocks, value)); err != nil {
			return trial.Violated(oracleIndex, "%s, with the value %q, in blocks %d to %d: %v", m.name, value, listed.Since+1, listed.Height, err)
		}
	}
	return nil
}

// readIndexAndBlocks returns all pages as one, oldest first, and the blocks that they cover. It fails if the
// history lags, or if pruning comes between two reads.
func readIndexAndBlocks(ctx context.Context, n *app.Node, value string, height chain.BlockNo) (all api.HistoryPage, blocks []api.Block, err error) {
	filter := api.HistoryFilter{Value: value}
	if all, err = n.History.Page(ctx, filter, ""); err != nil {
		return all, nil, err
	}
	for page := all; page.Next != ""; {
		if page, err = n.History.Page(ctx, filter, page.Next); err != nil {
			return all, nil, err
		}
		all.Items = append(all.Items, page.Items...)
	}
	slices.Reverse(all.Items)
	for next := all.Since + 1; next <= all.Height; next = all.Since + 1 + uint64(len(blocks)) {
		more, err := n.Blocks(ctx, next, int(all.Height-next+1))
		if err != nil {
			return all, nil, err
		}
		if len(more) == 0 || more[0].Height != next {
			return all, nil, fmt.Errorf("the history has block %d, which the chain lacks", next)
		}
		blocks = append(blocks, more...)
	}
	if oldest := uint64(n.Oldest(ctx)); all.Height < uint64(height) || all.Since != oldest {
		return all, nil, fmt.Errorf("the history has the blocks after %d up to %d, want those after %d up to at least %d", all.Since, all.Height, oldest, height)
	}
	return all, blocks, nil
}

// itemsOf returns the items that a history of the blocks must have for a value, without their cursors.
func itemsOf(release *app.App, blocks []api.Block, value string) (items []api.HistoryItem) {
	add := func(item api.HistoryItem, parties ...string) {
		for _, event := range item.Receipt.Events {
			parties = append(parties, event.Values...)
		}
		marksLostEvents := item.Tx == chain.Hash{} && item.Receipt.Events[0].Kind == "truncated"
		if value == "" || marksLostEvents || value == item.From || slices.Contains(parties, value) {
			items = append(items, item)
		}
	}
	for _, b := range blocks {
		for _, event := range b.Events {
			add(api.HistoryItem{Height: b.Height, Time: b.Time, Receipt: api.Result{Events: []api.ResultEvent{event}}})
		}
		for _, t := range b.Transfers {
			item := api.HistoryItem{Height: b.Height, Time: b.Time, Tx: t.Hash, Action: t.Text("action"), From: t.Text("from")}
			if t.Receipt == nil {
				add(item, addressesOf(release, t)...)
				continue
			}
			item.Receipt = *t.Receipt
			idleHeartbeat := release.KVLedger && item.Action == "heartbeat" && item.From == "" && len(item.Receipt.Events) == 0
			if !idleHeartbeat {
				add(item)
			}
		}
	}
	return items
}

// addressesOf returns the arguments of a transaction that are addresses.
func addressesOf(release *app.App, t api.Transfer) (addresses []string) {
	action, _ := release.Action(t.Text("action"))
	for _, field := range action.Fields {
		if field.Kind == spec.Address {
			addresses = append(addresses, t.Text(field.Name))
		}
	}
	return addresses
}

func compareItems(listed, want []api.HistoryItem) error {
	for i := range min(len(listed), len(want)) {
		want[i].Cursor = listed[i].Cursor
		if !reflect.DeepEqual(listed[i], want[i]) {
			return fmt.Errorf("item %d is %+v, want %+v", i, listed[i], want[i])
		}
	}
	if len(listed) != len(want) {
		return fmt.Errorf("there are %d items, want %d", len(listed), len(want))
	}
	return nil
}
