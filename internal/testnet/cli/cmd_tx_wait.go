package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/payment"
)

const (
	waitRetryMax = 10 * time.Second // for which --wait repeats a request, as behind a proxy that limits them
	rewatchPause = time.Second
)

// await returns a transaction once it is in a block, or the node has given it up. Its errors continue
// the words "it was accepted, but".
func (o sendOptions) await(ctx context.Context, n *api.Client, raw []byte, warn func(string, ...any)) (api.Tx, error) {
	if o.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = withTimeout(ctx, o.timeout, fmt.Errorf("%v have passed", o.timeout))
		defer cancel()
	}
	var warned string
	for ctx.Err() == nil {
		for range n.Watch(ctx) { // it only says when to ask, so its failure does not end the wait
			t, err := findOrResend(ctx, n, raw)
			if err != nil && ctx.Err() != nil {
				break
			}
			if isUnanswered(err) { // a frozen node may go on, so only --timeout ends the wait for it
				break
			}
			if err != nil {
				return t, err
			}
			if t.Retrying {
				if t.Reason != warned {
					warn("still waiting: %s", txText(t, ""))
				}
				warned = t.Reason
			} else if t.Stage == api.Included || t.Stage == api.Refused {
				return t, nil
			}
		}
		_ = env.Sleep(ctx, rewatchPause) // the loop's condition reports its error
	}
	return api.Tx{}, fmt.Errorf("is not in a block yet: %w", context.Cause(ctx))
}

// isUnanswered reports whether a request has timed out on a connection that was accepted.
func isUnanswered(err error) bool {
	failed, ok := errors.AsType[net.Error](err)
	return ok && failed.Timeout() && api.MayHaveArrived(err)
}

// findOrResend returns the status of a transaction. It sends an unknown one again, since a public port
// may drop one, and a load balancer may ask a node that it has not reached.
func findOrResend(ctx context.Context, n *api.Client, raw []byte) (t api.Tx, _ error) {
	err := payment.Retry(ctx, waitRetryMax, func() (err error) {
		t, err = n.TxFromNode(ctx, chain.HashOf(raw))
		if payment.HasStatus(err, http.StatusNotFound) {
			// A proxy may have replaced the node's own 404. The next lookup shows whether this has helped.
			_, _ = n.SubmitNew(ctx, raw)
		}
		return err
	})
	if err != nil {
		return t, fmt.Errorf("the node no longer answers: %w", err)
	}
	if t.Stage != api.Unknown {
		return t, nil
	}
	var refusal error
	_ = payment.Retry(ctx, waitRetryMax, func() error { // refusal has its error
		_, refusal = n.SubmitNew(ctx, raw)
		if errors.Is(refusal, api.ErrDuplicate) {
			refusal = nil
		}
		if payment.HasStatus(refusal, http.StatusBadRequest) { // another attempt would get the same answer
			return nil
		}
		return refusal
	})
	if refusal != nil {
		return t, fmt.Errorf("the node has forgotten it, and does not take it again: %w%s", refusal, unsearched(t))
	}
	return t, nil
}
