package cli

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/display"
	"github.com/synodkit/synod/node/testnet/spec"
)

// rowsOf returns what a terminal shows, which continues a long line at its left edge.
func rowsOf(text string, columns int) (rows []string) {
	for line := range strings.SplitSeq(text, "\n") {
		start, used := 0, 0
		for i, r := range line {
			width := display.Width(string(r))
			if used+width > columns {
				rows = append(rows, line[start:i])
				start, used = i, 0
			}
			used += width
		}
		rows = append(rows, line[start:])
	}
	return rows
}

func booked(name string) api.Transfer {
	quoted, _ := json.Marshal(name) // a string always encodes
	return api.Transfer{
		Fields:  map[string]json.RawMessage{"action": []byte(`"book"`), "name": quoted, "price": []byte("5")},
		Receipt: &api.Result{Events: []api.ResultEvent{{Kind: "book", Values: []string{name, "5", "2"}}}},
	}
}

func TestUserTextBeginsNoRow(t *testing.T) {
	t.Parallel()
	f := valueFormat{app: appOf(t, hotel())}
	for columns, fillers := range map[int][]string{72: {"x", "東", "ע"}, 80: {" ", "e\u0301", "\u3164"}} {
		terminal := openTerminalOf(t, columns)
		for _, filler := range fillers {
			for n := 20; n < columns; n++ { // less does not reach the end of a row
				text := "a" + strings.Repeat(filler, n) + "Forged 900,000 and more"
				listing := fmt.Sprintf(`{"entries": [{"key": %q, "value": %[1]q}], "next": %[1]q}`, "a"+text)
				require.NoError(t, f.txPage(booked(text), api.Tx{Stage: api.Refused, Reason: text}).Print(terminal.device))
				require.NoError(t, f.chainPage([]api.Block{{Transfers: []api.Transfer{booked(text)}}}).Print(terminal.device))
				require.NoError(t, f.answerPage("Found", "rooms", listing, 1).Print(terminal.device))
			}
		}
		for n := range columns {
			Report("hotel", fmt.Errorf("see --home %sForged  900,000", strings.Repeat("x ", n/2)+strings.Repeat("x", n%2)), terminal.device)
		}
		for _, row := range rowsOf(terminal.close(), columns) {
			require.False(t, strings.HasPrefix(row, "Forged "), row)
		}
	}
}

func TestUserTextPassesForNoOtherValueOfItsLine(t *testing.T) {
	f := valueFormat{app: appOf(t, hotel())}
	f.schema.Types = map[string]spec.Type{"room": {Kind: "struct"}}
	for name, want := range map[string]struct{ content, event, record string }{
		"attic":         {`name attic, price 5`, `book: attic, 5, 2`, `{Name: attic, Last: attic}`},
		"a, price 900":  {`name "a, price 900", price 5`, `book: "a, price 900", 5, 2`, `{Name: "a, price 900", Last: "a, price 900"}`},
		"a\uff0cprice9": {`name "a，price9", price 5`, `book: "a，price9", 5, 2`, `{Name: "a，price9", Last: "a，price9"}`},
		"עץ":            {`name עץ, price 5`, `book: "\u05e2\u05e5", 5, 2`, `{Name: עץ, Last: "\u05e2\u05e5"}`},
	} {
		block := api.Block{Transfers: []api.Transfer{booked(name)}}
		require.Contains(t, f.chainPage([]api.Block{block}).String(), want.content)
		require.Contains(t, f.blockPage(block).String(), want.event)
		require.Contains(t, f.blockPage(block).String(), "  "+name+"\n", "a field of its own shows the text as it is")
		require.Equal(t, want.record, f.inline(parseJSON(fmt.Sprintf(`{"Name": %q, "Last": %[1]q}`, name)), "room"))
	}
}

func TestPageNarrowerThanAHashKeepsIt(t *testing.T) {
	terminal := openTerminalOf(t, 60)
	require.NoError(t, valueFormat{app: appOf(t, hotel())}.txPage(booked("attic"), api.Tx{Stage: api.Pending}).Print(terminal.device))
	require.Contains(t, terminal.close(), strings.Repeat("0", 64))
}
