package main

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// client asks whoever leads. Its answers are linearizable: each is as if the operation had happened at one moment between call and return.
type client struct{ nodes []*node }

const again = 10 * time.Millisecond

// leader waits for a node that believes to lead.
func (c client) leader(ctx context.Context) (*node, error) {
	return stm.Query(ctx, func(tx *stm.Tx) *node {
		for _, n := range c.nodes {
			if p, ok := n.replica.Leader(tx); ok && p == n.self && !n.down.Get(tx) {
				return n
			}
		}
		return stm.Retry[*node](tx)
	})
}

// put carries out a command and returns the value before it. raft.ErrUncertain: it may come about, or have come about.
func (c client) put(ctx context.Context, x command) (old string, err error) {
	raw, err := json.Marshal(x)
	if err != nil {
		return "", err
	}
	err = c.ask(ctx, func(n *node) error {
		was, err := n.replica.Propose(ctx, raw)
		if err == nil {
			old = was.(string)
		}
		return err
	})
	return old, err
}

// get is a key's value.
func (c client) get(ctx context.Context, key string) (value string, err error) {
	for {
		err = c.ask(ctx, func(n *node) error {
			if err := n.replica.Read(ctx); err != nil {
				return err
			}
			value = n.values.m.Load(ctx)[key]
			return nil
		})
		if !errors.Is(err, raft.ErrUncertain) && !errors.Is(err, raft.ErrStopped) { // of a read nothing is uncertain
			return value, err
		}
	}
}

// ask asks again while nothing has come of it.
func (c client) ask(ctx context.Context, f func(n *node) error) error {
	for {
		n, err := c.leader(ctx)
		if err != nil {
			return err
		}
		if err = f(n); !errors.Is(err, raft.ErrDeclined) || errors.Is(err, raft.ErrTooLarge) {
			return err
		}
		if err := env.Sleep(ctx, again); err != nil {
			return err
		}
	}
}
