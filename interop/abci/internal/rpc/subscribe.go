package rpc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	jsonrpc "github.com/cometbft/cometbft/rpc/jsonrpc/types"
	"github.com/cometbft/cometbft/types"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/interop/abci/internal/blockstore"
	"github.com/synodkit/synod/interop/abci/internal/events"
	"github.com/synodkit/synod/registry"
)

// subscription is a cursor in the block store. It has no queue, so a large block cannot overflow it,
// and a slow client neither delays the node nor misses an event unnoticed.
type subscription struct {
	request jsonrpc.RPCRequest
	text    string // as sent; clients route events by it
	query   events.Query
}

func parseSubscription(request jsonrpc.RPCRequest) (s subscription, err error) {
	var named struct{ Query string }
	var listed []string
	if json.Unmarshal(request.Params, &listed) == nil && len(listed) == 1 {
		named.Query = listed[0]
	} else if json.Unmarshal(request.Params, &named) != nil {
		return s, fmt.Errorf(`params are %.80q, want {"query": TEXT} or [TEXT]`, request.Params)
	}
	s = subscription{request: request, text: named.Query}
	s.query, err = events.Parse(s.text)
	return s, err
}

// subscribe answers the request, and then starts a task that sends the events.
func (c *websocketClient) subscribe(ctx context.Context, scope *registry.Scope, request jsonrpc.RPCRequest) error {
	s, err := parseSubscription(request)
	switch {
	case err != nil:
	case c.subscriptions[s.query.String()] != nil:
		err = errors.New("already subscribed") // clients recognize these words
	case len(c.subscriptions) == c.server.Limits.SubscriptionsMax:
		err = fmt.Errorf("max_subscriptions_per_client %d reached", c.server.Limits.SubscriptionsMax)
	default:
		err = checkEventKind(s.query)
	}
	seen := c.server.View.Load(ctx).Height
	if broken := c.acknowledge(ctx, request, err); err != nil || broken != nil {
		return broken
	}
	ctx, cancel := env.WithCancel(ctx)
	c.subscriptions[s.query.String()] = cancel
	scope.Go("subscription", func(context.Context) error {
		err := c.follow(ctx, s, seen)
		if ctx.Err() != nil {
			return nil
		}
		canceled := jsonrpc.RPCServerError(request.ID, fmt.Errorf("subscription was canceled (reason: %w)", err))
		return errors.Join(err, c.send(ctx, canceled))
	})
	return nil
}

func (c *websocketClient) unsubscribe(request jsonrpc.RPCRequest) error {
	all := request.Method == "unsubscribe_all"
	s, err := parseSubscription(request)
	if err != nil && !all {
		return err
	}
	err = errors.New("subscription not found")
	for query, cancel := range c.subscriptions {
		if all || query == s.query.String() {
			cancel()
			delete(c.subscriptions, query)
			err = nil
		}
	}
	return err
}

// follow sends the events of all blocks above a height, until something fails.
func (c *websocketClient) follow(ctx context.Context, s subscription, seen int64) (err error) {
	// The SDK's wait-tx connects, subscribes without waiting for the answer, and then looks the
	// transaction up. Its block may come after the lookup and still before the subscription.
	if hash := s.query.TxHash(); hash != nil {
		if at, _, missing := c.server.resultOf(blockstore.TxHash(hash), seen); missing == nil && at.Height > c.openedAt {
			err = c.notify(ctx, s, at.Height)
		}
	}
	for ; err == nil; seen++ {
		if _, err = c.server.View.HeightAbove(ctx, seen); err == nil {
			err = c.notify(ctx, s, seen+1)
		}
	}
	return err
}

// eventJSON is CometBFT's ResultEvent with encoded data.
type eventJSON struct {
	Query  string              `json:"query"`
	Data   json.RawMessage     `json:"data"`
	Events map[string][]string `json:"events"`
}

func (c *websocketClient) notify(ctx context.Context, s subscription, height int64) error {
	return c.notifying.With(ctx, 1, func(ctx context.Context) error { return c.sendEvents(ctx, s, height) })
}

func (c *websocketClient) sendEvents(ctx context.Context, s subscription, height int64) error {
	all, err := c.server.websockets.newest.get(height, c.server.notifications)
	if err != nil {
		return c.server.explainPruned(ctx, height, err)
	}
	for _, n := range all {
		if !s.query.Allows(types.EventTypeKey, n.kind) || !s.query.Matches(n.attributes()) {
			continue
		}
		data, err := n.data()
		if err == nil {
			err = c.server.answers.sendEvent(ctx, len(data), func(ctx context.Context) error {
				return c.send(ctx, jsonrpc.NewRPCSuccessResponse(s.request.ID, eventJSON{s.text, data, n.attributes()}))
			})
		}
		if err != nil {
			return err
		}
	}
	return nil
}
