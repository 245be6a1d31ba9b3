package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/display"
	"github.com/synodkit/synod/node/testnet/spec"
)

// neverExpires is the Unix time from which a wallet's expiry only makes a transaction unique.
const neverExpires = 1 << 36

// txField is a field of a transaction, as the node gives it and as a person sees it.
type txField struct {
	label, raw, shown string

	listed string // shown, for a line that also holds other fields
}

// txFields returns the action, the sender and the action's fields in their order, without the nonce.
func (f valueFormat) txFields(t api.Transfer) (fields []txField) {
	var declared []spec.Field
	for _, action := range slices.Concat(f.app.Actions, f.app.EarlierActions()) {
		if action.Name == t.Text("action") {
			declared = mergeFields(declared, action.Fields)
		}
	}
	declared = mergeFields([]spec.Field{{Name: "action", Kind: spec.Text}, {Name: "from", Kind: spec.Address}}, declared)
	left := maps.Clone(t.Fields)
	delete(left, "nonce")
	add := func(field spec.Field) {
		if _, given := left[field.Name]; !given {
			return
		}
		delete(left, field.Name)
		raw := t.Text(field.Name)
		if shown := f.txValue(t.Text("action"), field, raw, visible); shown != "" {
			fields = append(fields, txField{
				label: labelOf(strings.TrimPrefix(field.Name, "tx_")), raw: raw, shown: shown,
				listed: f.txValue(t.Text("action"), field, raw, delimited),
			})
		}
	}
	for _, field := range declared {
		add(field)
	}
	for _, name := range slices.Sorted(maps.Keys(left)) {
		add(spec.Field{Name: name})
	}
	return fields
}

// txValue returns "" for a limit that a transaction does not set.
func (f valueFormat) txValue(action string, field spec.Field, raw string, quote quoting) string {
	switch n, err := strconv.ParseInt(raw, 10, 64); {
	case field.Kind == spec.Address:
		return f.addressOr(raw, quote)
	case field.Name == "tx_budget" && raw == "0", field.Name == "tx_expires" && (raw == "0" || n >= neverExpires):
		return ""
	case field.Name == "tx_expires" && err == nil:
		return display.Time(time.Unix(n, 0))
	case field.Kind == spec.Number, field.Name == "tx_budget":
		return display.Group(quote(raw))
	}
	typeName := f.flagType(action, field.Name)
	if typeName == "" && field.Kind == spec.Text {
		return quote(raw)
	}
	var out strings.Builder
	f.writeInline(&out, f.parseText(raw, typeName), typeName, quote)
	return out.String()
}

// flagType returns the type of an action's flag, or "" if it is unknown or has a text of its own.
func (f valueFormat) flagType(action, flag string) string {
	for _, a := range f.schema.Actions {
		for _, field := range f.schema.Types[a.Type].Fields {
			if a.Name == action && field.Flag == flag && !field.OwnText {
				return field.Type
			}
		}
	}
	return ""
}

// addTx adds a transaction's fields, hash and events.
func (f valueFormat) addTx(page *display.Page, t api.Transfer) {
	fields := f.txFields(t)
	for _, field := range fields {
		page.Field(field.label, display.Shorten(field.shown, fieldMax))
	}
	page.Field("Transaction", t.Hash.String())
	if t.Receipt != nil {
		f.addEvents(page, t.Receipt.Events, fields)
	}
}

// addEvents adds a line for each event. Their values have no types, so one that equals a field is shown like it.
func (f valueFormat) addEvents(page *display.Page, events []api.ResultEvent, fields []txField) {
	known := map[string]string{}
	for _, field := range fields {
		if !display.HasRightToLeft(field.listed) { // an event has no labels that would keep its values in order
			known[field.raw] = field.listed
		}
	}
	var lines []string
	for _, e := range events {
		kind, values := e.Exact()
		var shown []string
		for _, value := range values {
			shown = append(shown, cmp.Or(known[value], f.names[value], ordered(value)))
		}
		text := strings.TrimSuffix(ordered(kind)+": "+strings.Join(shown, ", "), ": ")
		lines = append(lines, display.Shorten(text, fieldMax))
	}
	page.List("Events", lines)
}

// outcomeOf returns one word for a receipt, or "" without one.
func outcomeOf(r *api.Result) string {
	switch {
	case r == nil:
		return ""
	case r.Failure != "":
		return "failed"
	}
	return "succeeded"
}

// addFailure adds the reason for which a transaction has failed, if it has.
func addFailure(page *display.Page, r *api.Result) {
	if r != nil && r.Failure != "" {
		page.Field("Reason", display.Shorten(strings.TrimSpace(r.Reason+" ("+r.Failure+")"), fieldMax))
	}
}

// txOutcome returns the first line of a transaction's page.
func txOutcome(t api.Tx) string {
	switch {
	case t.Block != nil && t.Final:
		return fmt.Sprintf("%s in block %d, which is final.", labelOf(cmp.Or(outcomeOf(t.Receipt), "included")), t.Block.Height)
	case t.Block != nil:
		return fmt.Sprintf("%s in block %d, which is not final yet.", labelOf(cmp.Or(outcomeOf(t.Receipt), "included")), t.Block.Height)
	case t.Stage == api.Pending:
		return "Pending: the node has accepted it, but it is in no block yet."
	case t.Stage == api.Queued:
		return "Queued: it waits for a transaction with an earlier nonce."
	case t.Retrying:
		return "Refused for now: the node offers it again if it becomes valid."
	}
	return labelOf(string(t.Stage)) + "."
}

// txPage shows a transaction's status. shown may lack all fields.
func (f valueFormat) txPage(shown api.Transfer, t api.Tx) *display.Page {
	page := new(display.Page)
	page.Line("%s", txOutcome(t))
	page.Field("Reason", display.Shorten(t.Reason, fieldMax))
	addFailure(page, t.Receipt)
	if t.Stage == api.Queued {
		page.Field("Nonce", shown.Text("nonce"))
	}
	shown.Hash, shown.Receipt = t.Hash, t.Receipt
	f.addTx(page, shown)
	if t.ReceiptMissing {
		page.Line("It may have failed, and %v.", api.ErrReceiptPruned)
	}
	if t.SearchedFrom > 0 {
		page.Line("If it is older than the retained history, it may be in a block below %d.", t.SearchedFrom)
	}
	return page
}

// foundTxPage is txPage with the fields that the transaction's block gives, if the node still has that.
func (f valueFormat) foundTxPage(ctx context.Context, n *api.Client, t api.Tx) *display.Page {
	if t.Block != nil {
		for _, shown := range detail[api.Block](ctx, n, fmt.Sprint("/block/", t.Block.Height)).Transfers {
			if shown.Hash == t.Hash {
				return f.txPage(shown, t)
			}
		}
	}
	return f.txPage(api.Transfer{}, t)
}
