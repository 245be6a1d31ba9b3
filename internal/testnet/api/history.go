package api

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/synodkit/synod/chain"
)

const (
	// HistoryStart is the cursor before the first block.
	HistoryStart = "0"
	// HistoryOff is the reason of the 404 of a node without a history.
	HistoryOff = "this node keeps no history: start it with --history"
)

// HistoryFilter selects items. An empty field selects all.
type HistoryFilter struct {
	Kind  string // of any event
	Value string // the sender, or any value of any event
}

// HistoryItem is a transaction of a final block, or one event of the block itself.
type HistoryItem struct {
	Cursor  string     `json:"cursor"`
	Height  uint64     `json:"height"`
	Time    time.Time  `json:"time"`
	Tx      chain.Hash `json:"tx,omitzero"`
	Action  string     `json:"action,omitempty"`
	From    string     `json:"from,omitempty"`
	Receipt Result     `json:"receipt"`
}

// HistoryPage is the body of /history.
type HistoryPage struct {
	Items  []HistoryItem `json:"items"`          // newest first
	Next   string        `json:"next,omitempty"` // the cursor for older items, unless there are none
	Since  uint64        `json:"since"`          // the node lacks the blocks up to this one
	Height uint64        `json:"height"`         // of the last block in the index
	Latest string        `json:"latest"`         // the cursor at the end of that block

	// Truncated has the heights in the page's range whose own events are incomplete, if the filter has a kind.
	// Any other page has an item for each.
	Truncated []uint64 `json:"truncated,omitempty"`
}

// Path returns the route with the filter, and with a cursor as the parameter of that name.
func (f HistoryFilter) Path(parameter, cursor string) string {
	query := url.Values{}
	for name, value := range map[string]string{"kind": f.Kind, "value": f.Value, parameter: cursor} {
		if value != "" {
			query.Set(name, value)
		}
	}
	return "/history?" + query.Encode()
}

// History returns the page before a cursor, or the newest page for "".
func (c *Client) History(ctx context.Context, f HistoryFilter, before string) (HistoryPage, error) {
	page, err := Get[HistoryPage](ctx, c, f.Path("before", before))
	if err == nil && page.Latest == "" {
		return HistoryPage{}, fmt.Errorf("%s/history: not the answer of a node", c)
	}
	return page, err
}

// HistoryEvent is one event of a stream.
type HistoryEvent struct {
	Cursor    string       // after which the stream can be resumed
	Item      *HistoryItem // nil if only the cursor has moved
	Truncated bool         // the cursor's block is one of [HistoryPage.Truncated]
}

// Height returns the height of the cursor's block, with which a node of any release begins a cursor.
func (e HistoryEvent) Height() uint64 {
	digits, _, _ := strings.Cut(e.Cursor, ".")
	height, _ := strconv.ParseUint(digits, 10, 64) // 0 for a text that no node has made
	return height
}

// HistoryEvents yields the events of one connection. It ends with the loop or with an error, also if
// the node has been silent for three heartbeats.
func (c *Client) HistoryEvents(ctx context.Context, f HistoryFilter, after string) iter.Seq2[HistoryEvent, error] {
	return func(yield func(HistoryEvent, error) bool) {
		res, err := c.withoutTimeout().sendWithHeader(ctx, http.MethodGet, f.Path("after", after), nil, http.Header{"Accept": {eventsType}})
		if err != nil {
			yield(HistoryEvent{}, err)
			return
		}
		defer res.Body.Close()
		if res.StatusCode != http.StatusOK {
			raw, _ := io.ReadAll(io.LimitReader(res.Body, eventBytesMax)) // the status says enough
			yield(HistoryEvent{}, reason(res.StatusCode, raw))
			return
		}
		lines := bufio.NewScanner(res.Body)
		lines.Buffer(nil, answerBytesMax)
		for {
			event, err := readHistoryEvent(lines)
			if err != nil {
				yield(HistoryEvent{}, fmt.Errorf("%s/history: %w", c, err))
				return
			}
			if !yield(event, nil) {
				return
			}
		}
	}
}

// withoutTimeout returns a client with the same connections, for a stream. A payer limits the time of each whole answer.
func (c *Client) withoutTimeout() *Client {
	unlimited := *c.http
	unlimited.Timeout = 0
	return &Client{base: c.base, shown: c.shown, http: &unlimited}
}

// readHistoryEvent reads up to an empty line. An event that a lost connection has cut off does not count.
func readHistoryEvent(lines *bufio.Scanner) (event HistoryEvent, _ error) {
	var data string
	for lines.Scan() {
		switch field, value, _ := strings.Cut(lines.Text(), ": "); {
		case field == "id":
			event.Cursor = value
		case field == "data":
			data = value
		case field == "truncated":
			event.Truncated = true
		case len(lines.Bytes()) > 0 || event.Cursor == "": // such as a proxy's comment
		case data == "":
			return event, nil
		default:
			err := json.Unmarshal([]byte(data), &event.Item)
			return event, err
		}
	}
	if err := lines.Err(); err != nil {
		return event, err
	}
	return event, ErrEnded
}
