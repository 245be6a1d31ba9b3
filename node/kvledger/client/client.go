package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/store"
)

const (
	retryDefault = 30 * time.Second
	requestMax   = 20 * time.Second
	rehearsalMax = 5 * time.Second
	pauseMin     = 20 * time.Millisecond
	pauseMax     = time.Second
)

// Client asks one node. Make it with [New].
type Client struct {
	// RetryFor is how long Send, SendOnce and Blocks go on while each attempt fails, as during a restart
	// of the node. The default is 30s. Set it before the first call.
	RetryFor time.Duration

	node     *api.Client
	payments *payments
	memory   store.Store // the journal of Send
}

// New returns a client of the node at a URL such as http://127.0.0.1:7700. It does not connect yet.
func New(url string) (*Client, error) {
	node, err := api.NewClient(url)
	if err != nil {
		return nil, err
	}
	node.HTTP().Timeout = requestMax
	return &Client{node: node, payments: newPayments(), memory: store.NewMemory()}, nil
}

// Close ends the client's idle connections.
func (c *Client) Close() { c.node.Close() }

// target is what a transaction is signed for.
type target struct {
	Genesis chain.Hash `json:"genesis"`
	Version *uint32    `json:"version"`
	Rules   uint32     `json:"rules"`
}

// target asks for the node's chain, which must have the wanted genesis unless that is zero.
func (c *Client) target(ctx context.Context, wanted chain.Hash) (target, error) {
	t, err := api.Get[target](ctx, c.node, "/ledger")
	switch {
	case err != nil:
	case t.Version == nil:
		err = permanent{errors.New("client: the node serves no schema: want a kvledger chain on Synod v0.4.0 or later")}
	case cmp.Or(wanted, t.Genesis) != t.Genesis:
		err = permanent{fmt.Errorf("client: the node has genesis %v, want %v", t.Genesis, wanted)}
	}
	return t, err
}

// permanent marks an error that another attempt would meet too.
type permanent struct{ error }

// Unwrap returns the marked error.
func (p permanent) Unwrap() error { return p.error }

// errWaiting says that nothing is wrong, but the chain has not come far enough.
var errWaiting = errors.New("waiting for a final block")

// retry repeats an attempt until it succeeds or fails for good. errWaiting does not count towards RetryFor.
func (c *Client) retry(ctx context.Context, attempt func() error) error {
	var failingSince time.Time
	for pause := pauseMin; ; pause = min(pause*5/4, pauseMax) {
		switch err := attempt(); {
		case err == nil, errors.As(err, new(permanent)), hasStatus(err, http.StatusNotFound):
			return err
		case env.Sleep(ctx, pause) != nil:
			return fmt.Errorf("%w (%v)", ctx.Err(), err)
		case errors.Is(err, errWaiting):
			failingSince = time.Time{}
		case failingSince.IsZero():
			failingSince = env.Now(ctx)
		case env.Now(ctx).Sub(failingSince) >= cmp.Or(c.RetryFor, retryDefault):
			return err
		}
	}
}

func hasStatus(err error, status int) bool {
	answer, ok := errors.AsType[*api.StatusError](err)
	return ok && answer.Status == status
}
