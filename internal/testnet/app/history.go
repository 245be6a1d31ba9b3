package app

import (
	"cmp"
	"fmt"
	"log/slog"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/history"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/registry"
)

// startHistory runs the node's history in s, if the settings ask for one.
func (n *Node) startHistory(s *registry.Scope) {
	if !n.cfg.History {
		return
	}
	n.History = history.New(history.Config{
		Store: n.cfg.Store, Genesis: n.cfg.Genesis, Chain: n.Chain, Finalized: n.Core.Finalized,
		Logger: cmp.Or(n.cfg.Logger, slog.Default()), Entries: n.historyEntries, Canonical: n.app.CanonicalValue,
	})
	s.Go("history", n.History.Run)
}

// CanonicalValue gives an address the ledger's form, and leaves any other text as it is. The address may have a
// checksum, or be hexadecimal in either case, with or without 0x.
func (a *App) CanonicalValue(text string) (string, error) {
	if digits := strings.TrimPrefix(strings.TrimPrefix(text, "0x"), "0X"); len(digits) == 2*len(sign.PublicKey{}) {
		if key, ok := a.keyOf(digits); ok {
			return a.Address(key), nil
		}
	}
	if !a.MeantAsChecksumAddress(text) {
		return text, nil
	}
	return a.ParseAddress(text)
}

// historyEntries returns the events of a block itself, and then its transactions.
func (n *Node) historyEntries(b chain.Block) ([]history.Entry, error) {
	raws, err := n.transactions(b)
	if err != nil {
		return nil, err
	}
	listed := api.Block{Height: uint64(b.Header.BlockNo()), Transfers: make([]api.Transfer, len(raws))}
	for i, raw := range raws {
		listed.Transfers[i].Hash = chain.HashOf(raw)
	}
	if err := n.app.addResults(b, &listed); err != nil {
		return nil, fmt.Errorf("the results of block %d: %w", listed.Height, err)
	}
	entries := make([]history.Entry, 0, len(listed.Events)+len(raws))
	for _, event := range listed.Events {
		entries = append(entries, history.Entry{Receipt: api.Result{Events: []api.ResultEvent{event}}})
	}
	for i, raw := range raws {
		if e := n.app.historyEntry(raw, listed.Transfers[i]); !n.app.isIdleHeartbeat(e) {
			entries = append(entries, e)
		}
	}
	return entries, nil
}

func (a *App) historyEntry(raw []byte, t api.Transfer) history.Entry {
	var d spec.Description
	if a.Describe != nil {
		d, _ = a.Describe(raw) // a transaction without a description is still an item
	}
	e := history.Entry{Tx: t.Hash, Action: d.Action, From: d.From}
	if t.Receipt != nil {
		e.Receipt = *t.Receipt
		return e
	}
	// A ledger without receipts has no events, so only the arguments name a payee.
	action, _ := a.Action(d.Action)
	if d.Fields != nil {
		action.Fields = d.Fields
	}
	for _, field := range action.Fields {
		if field.Kind == spec.Address {
			e.Parties = append(e.Parties, d.Args[field.Name])
		}
	}
	return e
}

// isIdleHeartbeat reports whether an entry only says that a validator is alive. Those would fill the
// history of a quiet chain.
func (a *App) isIdleHeartbeat(e history.Entry) bool {
	return a.KVLedger && e.Action == "heartbeat" && e.From == "" && len(e.Receipt.Events) == 0
}
