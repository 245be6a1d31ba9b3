package nodetest

import (
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// Sleep lets virtual time pass.
func (n *Network) Sleep(d time.Duration) { n.Must(env.Sleep(n.Ctx, d)) }

// Within waits for a condition, for limit at most. The condition is tested only after the listed
// nodes have booted, and the wait fails at once if one of them is down.
func (n *Network) Within(limit time.Duration, what string, holds func(*stm.Tx) bool, who ...int) {
	ctx, cancel := env.WithTimeout(n.Ctx, limit)
	defer cancel()
	err := stm.Do(ctx, func(tx *stm.Tx) error {
		booted := true
		for _, i := range who {
			if !n.At[i].Up(tx) {
				return fmt.Errorf("node %d is down", i)
			}
			booted = booted && n.At[i].running.Get(tx) != nil
		}
		tx.Check(booted && holds(tx))
		return nil
	})
	if err != nil {
		n.Must(fmt.Errorf("waiting up to %v for %q at nodes %v: %w", limit, what, who, err))
	}
}

// Reach waits until each of the nodes has a chain of at least that height.
func (n *Network) Reach(height chain.BlockNo, who ...int) {
	for _, i := range who {
		n.Within(n.Timeout, fmt.Sprint("height ", height), func(tx *stm.Tx) bool { return n.tip(tx, i).BlockNo >= height }, i)
	}
}

// Agree waits until the nodes have one tip, of at least that height, and checks that they are
// Unblamed.
func (n *Network) Agree(height chain.BlockNo, who ...int) {
	n.Within(n.Timeout, fmt.Sprint("one tip from height ", height), func(tx *stm.Tx) bool {
		tip := n.tip(tx, who[0])
		return tip.BlockNo >= height && !slices.ContainsFunc(who, func(i int) bool { return n.tip(tx, i) != tip })
	}, who...)
	n.Unblamed(who...)
}

// Unblamed checks that the nodes have recorded no violation by any peer.
func (n *Network) Unblamed(who ...int) {
	for _, i := range who {
		if violations := Query(n, n.node(i).Violations); len(violations) > 0 {
			n.Must(fmt.Errorf("node %d has recorded a violation: %w", i, violations[0]))
		}
	}
}

// Ended waits up to a minute for node i to end, and returns its error.
func (n *Network) Ended(i int) error {
	m := n.At[i]
	m.MayFail = true
	n.Within(time.Minute, fmt.Sprint("the end of node ", i), func(tx *stm.Tx) bool { return !m.Up(tx) })
	return Query(n, m.Err)
}

// Tip returns the tip of node i.
func (n *Network) Tip(i int) chain.Tip { return Query(n, n.node(i).Tip) }

// Height returns the number of the newest block of node i.
func (n *Network) Height(i int) chain.BlockNo { return n.Tip(i).BlockNo }

// Status returns the consensus status of node i, which is zero if its engine reports none.
func (n *Network) Status(i int) host.Status {
	running := n.node(i)
	return Query(n, func(tx *stm.Tx) host.Status { s, _ := running.Consensus(tx); return s })
}

// StoredBytes returns the size of all keys and values in the store of node i.
func (n *Network) StoredBytes(i int) (size int) {
	for e, err := range n.At[i].Store.Scan(nil, nil) {
		n.Must(err)
		size += len(e.Key) + len(e.Value)
	}
	return size
}

func (n *Network) tip(tx *stm.Tx, i int) chain.Tip { return n.At[i].running.Get(tx).Tip(tx) }

func (n *Network) node(i int) runningNode {
	running := Query(n, func(tx *stm.Tx) runningNode {
		if !n.At[i].Up(tx) {
			return nil
		}
		return n.At[i].running.Get(tx)
	})
	if running == nil {
		n.Must(fmt.Errorf("node %d is not running", i))
	}
	return running
}
