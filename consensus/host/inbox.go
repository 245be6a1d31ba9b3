package host

import (
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/stm"
)

type inputKind uint8

const (
	factInput inputKind = iota
	bodyInput
	decisionInput
	directInput // its peer is a member's ID
)

// input is something unchecked from a peer.
type input struct {
	kind    inputKind
	peer    string
	raw     []byte
	hash    *chain.Hash     // of a bodyInput, if the transport has checked it
	bodies  [][]byte        // that came with a fact
	direct  []directMessage // of a directInput
	height  uint64          // that Learn expects
	refusal *stm.Var[error] // for Learn
}

func (in input) size() int {
	n := len(in.raw)
	for _, b := range in.bodies {
		n += len(b)
	}
	for _, m := range in.direct {
		n += len(m.raw) + directHead
	}
	return n
}

// peerQueue is the waiting input of one peer, as an immutable list with the newest first.
type peerQueue struct {
	newest       *queuedInput
	count, bytes int
}

type queuedInput struct {
	input
	older *queuedInput
}

const peerQueueMax = 256

func (r *replica) enqueue(tx *stm.Tx, in input) error {
	if r.family == nil {
		return fmt.Errorf("%w: %s has only direct messages", ErrRefused, r.name)
	}
	if r.phase.Get(tx) == afterRun {
		return ErrStopped
	}
	queues := slices.Clone(r.gossip.inbox.Get(tx))
	i := slices.IndexFunc(queues, func(q peerQueue) bool { return q.newest.peer == in.peer })
	if i < 0 {
		i, queues = len(queues), append(queues, peerQueue{})
	}
	q := queues[i]
	if q.count >= peerQueueMax || q.bytes >= r.config.Limits.QueueBytes {
		return stm.ErrRetry
	}
	queues[i] = peerQueue{&queuedInput{in, q.newest}, q.count + 1, q.bytes + in.size()}
	r.gossip.inbox.Set(tx, queues)
	return nil
}

// appendInputs appends each peer's input in the order of its arrival.
func appendInputs(ins []input, queues []peerQueue) []input {
	for _, q := range queues {
		from := len(ins)
		ins = slices.Grow(ins, q.count)
		for at := q.newest; at != nil; at = at.older {
			ins = append(ins, at.input)
		}
		slices.Reverse(ins[from:])
	}
	return ins
}

// takeAll empties a list.
func takeAll[T any](tx *stm.Tx, v *stm.Var[[]T]) []T {
	all := v.Get(tx)
	if len(all) > 0 {
		v.Set(tx, nil)
	}
	return all
}
