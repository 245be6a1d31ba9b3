package hosttap

import (
	"context"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/stm"
)

// Tap changes what a replica does.
type Tap interface {
	// Attach is called when a replica first runs.
	Attach(Replica)
	// Eager reports whether the replica proposes without work.
	Eager(tx *stm.Tx) bool
	// Propose returns what replaces a payload that the application has prepared on undecided ancestors.
	Propose(ctx context.Context, pending [][]byte, payload []byte) []byte
	// Forged reports whether the tap has made a payload or a fact. The replica accepts such a payload
	// unchecked. It drops such a fact, which it would take for a vote that it has forgotten.
	Forged(raw []byte) bool
}

// Replica is a replica with its key.
type Replica interface {
	// Self returns the replica's ID.
	Self() consensus.ID
	// FactBytes returns the limit of an encoded fact.
	FactBytes() int
	// Messages returns what the replica has sent or admitted since cursor, and the next cursor.
	Messages(tx *stm.Tx, cursor uint64) ([]Message, uint64)
	// Sign returns a fact with the replica's signature, encoded.
	Sign(ctx context.Context, f Fact) ([]byte, error)
	// Receive is host.Replica.Receive.
	Receive(tx *stm.Tx, peer string, fact []byte, bodies ...[]byte) error
	// Restate changes the replica's own entry in a list of version statements. The entry then claims the
	// newest supported version, from so many epochs later. Any other record is returned as it is.
	Restate(ctx context.Context, record []byte, epochs uint64) []byte
}

// Fact is a decoded fact of any pool.
type Fact struct {
	Pool        int
	Epoch       uint64
	Author      int
	Slot, Value any
	Signature   []byte
}

// Message is a fact as it travels.
type Message struct {
	Fact
	Raw    []byte
	Origin consensus.ID // its author, or the member that forwards it
	Bodies [][]byte     // that it proposes, as far as the replica has them
}

type key struct{}

// With returns a context whose replicas obey t.
func With(ctx context.Context, t Tap) context.Context { return context.WithValue(ctx, key{}, t) }

// From returns the tap of a context, or nil.
func From(ctx context.Context) Tap {
	t, _ := ctx.Value(key{}).(Tap)
	return t
}
