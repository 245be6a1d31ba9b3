package client

import (
	"time"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/payment"
)

// Client asks one node. Make it with [New].
type Client struct {
	// RetryFor is how long Send, SendOnce and Blocks go on while each attempt fails, as during a restart
	// of the node. The default is 30s. Set it before the first call.
	RetryFor time.Duration

	node  *api.Client
	payer *payment.Payer
}

// New returns a client of the node at a URL such as http://127.0.0.1:7700. It does not connect yet.
func New(url string) (*Client, error) {
	node, err := api.NewClient(url)
	if err != nil {
		return nil, err
	}
	return &Client{node: node, payer: payment.NewPayer(node)}, nil
}

// Close ends the client's idle connections.
func (c *Client) Close() { c.node.Close() }
