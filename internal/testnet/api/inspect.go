package api

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/synodkit/synod/chain"
)

// Header is a block without its transactions.
type Header struct {
	Height uint64     `json:"height"`
	Slot   uint64     `json:"slot"`
	Hash   chain.Hash `json:"hash"`
	Prev   chain.Hash `json:"prev"`
	Author string     `json:"author,omitempty"` // a validator's name, if the protocol signs headers

	Time     time.Time `json:"time,omitzero"`
	Proposer string    `json:"proposer,omitempty"`
}

// Headers lists headers of the selected chain from a height on, or from the oldest that is kept.
func (c *Client) Headers(ctx context.Context, from uint64, limit int) ([]Header, error) {
	return Get[[]Header](ctx, c, fmt.Sprintf("/headers?from=%d&limit=%d", from, limit))
}

// Peers is the body of /peers.
type Peers struct {
	Addresses []string `json:"addresses"` // this node's own, with its peer ID
	Peers     []Peer   `json:"peers"`
}

// Peer is a peer that a node knows.
type Peer struct {
	ID         string  `json:"id"`
	Address    string  `json:"address,omitempty"`
	Configured bool    `json:"configured"`
	Connected  bool    `json:"connected"`
	Followed   bool    `json:"followed"`
	Banned     bool    `json:"banned"`
	Score      float64 `json:"score"`
	RTTSeconds float64 `json:"rtt_seconds,omitempty"`
}

// Probe is the body of /health and /ready.
type Probe struct {
	OK bool `json:"ok"`
}

// Value is the body of /query.
type Value struct {
	Key    string `json:"key"`
	Value  string `json:"value"`
	Height uint64 `json:"height"`

	// Following has the values of a listing's next pages, if the request has asked for them. See [QueryRoute].
	Following []string `json:"following,omitempty"`
}

// Get returns the JSON body of any route.
func Get[T any](ctx context.Context, c *Client, path string) (body T, err error) {
	err = c.do(ctx, http.MethodGet, path, nil, &body)
	return body, err
}

// Delete is like Get with the method DELETE.
func Delete[T any](ctx context.Context, c *Client, path string) (body T, err error) {
	err = c.do(ctx, http.MethodDelete, path, nil, &body)
	return body, err
}

// URL returns the node's base URL without its login, which [Client.HTTP] adds to each request.
func (c *Client) URL() string { return c.base }

// HTTP returns the underlying client, for routes that are not JSON.
func (c *Client) HTTP() *http.Client { return c.http }

// ChainPages is like Chain, but asks again where a list has ended early. It stops at a rollback.
func (c *Client) ChainPages(ctx context.Context, from uint64, limit int) ([]Block, error) {
	blocks, err := c.Chain(ctx, from, limit)
	for err == nil && len(blocks) > 0 && len(blocks) < limit {
		last := blocks[len(blocks)-1]
		page, err := c.Chain(ctx, last.Height+1, limit-len(blocks))
		if err != nil || len(page) == 0 || page[0].Prev != last.Hash {
			return blocks, err
		}
		blocks = append(blocks, page...)
	}
	return blocks, err
}
