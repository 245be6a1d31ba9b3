package campaign

import (
	"context"
	"fmt"
	"slices"

	"github.com/synodkit/synod/env"
	engine "github.com/synodkit/synod/internal/harness/campaign"
	"github.com/synodkit/synod/internal/show"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/record"
	"github.com/synodkit/synod/stm"
)

// request is called on a task of the engine, outside the node.
func (a *adapter) request(ctx context.Context, node int, transaction []byte) error {
	a.checkSafety(ctx)
	number := engine.Number(transaction)
	switch inbox := a.inboxes[node]; {
	case a.system.Request == nil:
	case !a.system.RequestsOnNode:
		a.call(ctx, node, number)
	case inbox != nil: // otherwise the node has not yet joined the network
		return stm.Do(ctx, func(tx *stm.Tx) error {
			inbox.Set(tx, append(slices.Clip(inbox.Get(tx)), number))
			return nil
		})
	}
	return nil
}

// call runs System.Request between two notes, by which a report finds the messages and writes of a request.
func (a *adapter) call(ctx context.Context, node, number int) {
	recording := show.Recording(ctx)
	if recording {
		record.Note(ctx, fmt.Sprintf("%s%d for %s begins", show.Request, number, ID(node)))
	}
	a.system.Request(ctx, node, number)
	if recording {
		record.Note(ctx, fmt.Sprintf("%s%d returns", show.Request, number))
	}
}

// runWithRequests runs a node's program beside its requests, and ends those when the program returns.
// Each incarnation has a new inbox, so that no request outlives a crash.
func (a *adapter) runWithRequests(ctx context.Context, node int, n Node) error {
	inbox := stm.NewVar[[]int](nil).Label("requests")
	a.inboxes[node] = inbox
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("requests", func(ctx context.Context) error { return a.beginRequests(ctx, s, node, inbox) })
		defer s.Stop()
		return a.system.Run(ctx, n)
	})
}

// beginRequests starts a task on the node for each request in its inbox.
func (a *adapter) beginRequests(ctx context.Context, s *registry.Scope, node int, inbox *stm.Var[[]int]) error {
	for {
		numbers, err := stm.Query(ctx, func(tx *stm.Tx) []int {
			numbers := inbox.Get(tx)
			tx.Check(len(numbers) > 0)
			inbox.Set(tx, nil)
			return numbers
		})
		if err != nil {
			return nil // the node's program has returned
		}
		for _, number := range numbers {
			s.Go("request", func(ctx context.Context) error {
				ctx, cancel := env.WithTimeout(ctx, 4*a.timeout)
				defer cancel()
				a.call(ctx, node, number)
				return nil
			})
		}
	}
}
