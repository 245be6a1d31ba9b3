package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/display"
	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/internal/testnet/payment"
)

type historyOptions struct {
	node, home    string
	filter        api.HistoryFilter
	before, after string
	follow, json  bool
	progress      bool
}

func newHistory(p *program) *cobra.Command {
	var o historyOptions
	cmd := &cobra.Command{Use: "history [ACCOUNT]", Short: "List or follow transactions and events, by account, kind or value"}
	nodeFlag(cmd, &o.node)
	jsonFlag(cmd, &o.json)
	namesFlag(cmd, p.app, &o.home)
	f := cmd.Flags()
	f.StringVar(&o.filter.Kind, "kind", "", "only items with an event of this kind")
	f.StringVar(&o.filter.Value, "value", "", "only items with this text in an event; in place of ACCOUNT")
	f.StringVar(&o.before, "before", "", "list the page before this `cursor` (default: the newest page)")
	f.BoolVar(&o.follow, "follow", false, "print each new item, until Ctrl-C")
	f.StringVar(&o.after, "after", "", "with --follow: begin after this `cursor`, or with the first block for 0 (default: now)")
	f.BoolVar(&o.progress, "progress", false, "with --follow: also print the newest cursor while no item matches")
	cmd.Args = func(_ *cobra.Command, args []string) error {
		switch {
		case len(args) > 1:
			return fmt.Errorf("history takes at most one account, but got %d arguments", len(args))
		case len(args) == 1 && f.Changed("value"):
			return errors.New("give either an account or --value")
		case f.Changed("value") && o.filter.Value == "", f.Changed("kind") && o.filter.Kind == "":
			return errors.New("--kind or --value is empty, which would list everything: leave the flag out for that")
		case o.follow && o.before != "", !o.follow && o.after != "":
			return errors.New("--before is for a page, and --after for --follow")
		case o.progress && !o.follow:
			return errors.New("--progress is for --follow")
		}
		return nil
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return withNode(o.node, func(n *api.Client) error { return o.run(cmd.Context(), p, n, args) })
	}
	return cmd
}

func (o historyOptions) run(ctx context.Context, p *program, n *api.Client, account []string) (err error) {
	if len(account) > 0 {
		if o.filter.Value, err = o.address(ctx, p, n, account[0]); err != nil {
			return err
		}
	}
	var format *valueFormat // nil for scripts
	if !o.json && display.ForPeople(p.stdout) {
		format = new(newValueFormat(ctx, p.app, n, o.home))
	}
	if o.follow {
		return o.printStream(ctx, p, n, format)
	}
	page, err := n.History(ctx, o.filter, o.before)
	if err != nil {
		return err
	}
	o.explainEmpty(p, page)
	switch {
	case o.json:
		return json.NewEncoder(p.stdout).Encode(page)
	case format != nil:
		return format.historyPage(page).Print(p.stdout)
	}
	for _, item := range page.Items {
		if _, err := fmt.Fprintln(p.stdout, historyLine(item)); err != nil {
			return err
		}
	}
	for _, note := range historyNotes(page) {
		p.warn("%s", note)
	}
	return nil
}

// address returns the address of an account that is given by its address or by the name of its key.
func (o historyOptions) address(ctx context.Context, p *program, n *api.Client, account string) (string, error) {
	if address, err := p.app.CanonicalValue(account); err != nil || p.app.CheckAddress(address) == nil {
		return address, err
	}
	w := folder.OpenWallet(p.app, cmp.Or(o.home, p.app.Network()))
	address, err := w.Address(account)
	if err != nil {
		return "", fmt.Errorf("%w (--value finds any other text)", err)
	}
	_, err = folder.SameNetwork(ctx, n, w.Dir) // another network's key of that name would have no history here
	return address, err
}

// explainEmpty says what a filter may have meant, if the newest page shows that it finds nothing.
func (o historyOptions) explainEmpty(p *program, page api.HistoryPage) {
	if len(page.Items) > 0 || page.Next != "" || o.before != "" { // an empty page may still lead to older items
		return
	}
	if kind := o.filter.Kind; kind != "" {
		if _, isAction := p.app.Action(kind); isAction {
			p.warn("found no event of kind %q: that is an action, and --kind takes the kind of an event, which history lists without --kind", kind)
		} else {
			p.warn("found no event of kind %q with this filter: history lists the kinds without --kind", kind)
		}
	}
	value := o.filter.Value
	if address, _ := p.app.CanonicalValue(value); value == "" || p.app.CheckAddress(address) == nil {
		return
	}
	if _, err := folder.OpenWallet(p.app, cmp.Or(o.home, p.app.Network())).Address(value); err == nil {
		p.warn("found no item with the text %q: for the account of that key, give its name without --value", value)
	} else {
		p.warn("found no item with the text %q: --value must be a whole value of an event, or an address", value)
	}
}

func (o historyOptions) printStream(ctx context.Context, p *program, n *api.Client, format *valueFormat) error {
	if _, err := n.Status(ctx); err != nil { // a wrong --node fails at once
		return err
	}
	if page, err := n.History(ctx, o.filter, ""); err == nil { // the stream retries or reports any failure
		o.explainEmpty(p, page)
	}
	for event, err := range payment.FollowHistory(ctx, n, o.filter, o.after, 0) {
		if ctx.Err() != nil {
			return nil // Ctrl-C is the usual end
		}
		if err == nil {
			err = o.printEvent(p, event, format)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (o historyOptions) printEvent(p *program, event api.HistoryEvent, format *valueFormat) (err error) {
	if event.Truncated {
		p.warn("%s", truncatedNote(event.Height()))
	}
	switch w := p.stdout; {
	case event.Item == nil && !o.progress:
	case event.Item == nil && o.json:
		err = json.NewEncoder(w).Encode(map[string]string{"cursor": event.Cursor})
	case event.Item == nil:
		_, err = fmt.Fprintln(w, api.Printable(event.Cursor))
	case o.json:
		err = json.NewEncoder(w).Encode(event.Item)
	case format != nil:
		page := new(display.Page)
		format.addHistoryItem(page, *event.Item)
		err = page.Print(w)
		fmt.Fprintln(w)
	default:
		_, err = fmt.Fprintln(w, historyLine(*event.Item))
	}
	return err
}

func truncatedNote(height uint64) string {
	return fmt.Sprintf("block %d has lost events, which may have had this kind", height)
}

// historyLine returns an item as one printable line.
func historyLine(item api.HistoryItem) string {
	line := fmt.Sprintf("%s block %d", item.Cursor, item.Height)
	if item.Tx != (chain.Hash{}) {
		line += fmt.Sprintf(" tx %v %s from %s", item.Tx, cmp.Or(item.Action, "unknown"), cmp.Or(item.From, "nobody"))
	}
	return api.Printable(line) + " " + item.Receipt.String()
}

// historyNotes says what a page leaves out.
func historyNotes(page api.HistoryPage) (notes []string) {
	for _, height := range page.Truncated {
		notes = append(notes, truncatedNote(height))
	}
	switch {
	case page.Next != "":
		notes = append(notes, "for older items, add --before "+api.Printable(page.Next))
	case page.Since > 0:
		notes = append(notes, fmt.Sprintf("the node lacks the blocks up to %d, so older items may be missing", page.Since))
	}
	return notes
}

func (f valueFormat) historyPage(listed api.HistoryPage) *display.Page {
	page := new(display.Page)
	page.Line("Found %s up to block %d, the newest first.", display.Count(len(listed.Items), "item", "items"), listed.Height)
	for _, item := range listed.Items {
		page.Blank()
		f.addHistoryItem(page, item)
	}
	for _, note := range historyNotes(listed) {
		page.Blank()
		page.Line("%s", strings.ToUpper(note[:1])+note[1:])
	}
	return page
}

func (f valueFormat) addHistoryItem(page *display.Page, item api.HistoryItem) {
	page.Field("Block", fmt.Sprintf("%d at %s", item.Height, display.Time(item.Time)))
	if item.Action != "" {
		page.Field("Action", visible(item.Action))
	}
	if item.From != "" {
		page.Field("From", f.address(item.From))
	}
	addFailure(page, &item.Receipt)
	if item.Tx != (chain.Hash{}) {
		page.Field("Transaction", item.Tx.String())
	}
	f.addEvents(page, item.Receipt.Events, nil)
	page.Whole("Cursor", item.Cursor)
}
