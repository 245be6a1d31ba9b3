package liar

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/synodkit/synod/chain/cbor"
)

// Lies are the ways in which a member misbehaves. The zero value is correct.
type Lies struct {
	// The member signs a second version of its facts.
	Pads    bool // which is as long as a fact may be
	Changes bool // with another value
	Moves   bool // for another height, round or step
	Late    bool // and sends it some timeouts later

	Replays  bool // old facts of any member
	Eager    bool // it proposes without work
	Reorders bool // the transactions of its payloads
	Dates    Date // of its payloads
	Hides    bool // its proposals take the way of forged facts, so that they arrive although its links are cut
}

// Date is the time that a liar gives its payloads.
type Date string

// The false dates.
const (
	Early Date = "early" // as early as the parent allows
	Soon  Date = "soon"  // a minute ahead
	Far   Date = "far"   // a year ahead
)

func pick[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

// Draw returns a random mixture of lies.
func Draw(r *rand.Rand) Lies {
	maybe := func() bool { return r.IntN(2) == 0 }
	return Lies{
		Pads: maybe(), Changes: maybe(), Moves: maybe(), Late: maybe(), Replays: maybe(), Eager: maybe(), Reorders: maybe(),
		Dates: pick(r, "", "", Early, Soon, Far),
	}
}

// Reversed returns a sequence of CBOR byte strings in the opposite order, and anything else as it is.
func Reversed(sequence []byte) []byte {
	var items [][]byte
	for r := cbor.NewReader("payload", sequence); len(r.Rest()) > 0; {
		items = append(items, cbor.AppendBytes(nil, r.Bytes(len(sequence))))
		if r.Err() != nil {
			return sequence
		}
	}
	slices.Reverse(items)
	return slices.Concat(items...)
}

// String lists the lies for the history of a run.
func (l Lies) String() string {
	var names []string
	add := func(holds bool, name string) {
		if holds {
			names = append(names, name)
		}
	}
	add(l.Pads, "pads facts")
	add(l.Changes, "changes values")
	add(l.Moves, "moves slots")
	add(l.Late, "sends late")
	add(l.Replays, "replays")
	add(l.Eager, "proposes without work")
	add(l.Reorders, "reorders")
	add(l.Dates != "", "dates "+string(l.Dates))
	add(l.Hides, "hides its votes")
	return cmp.Or(strings.Join(names, ", "), "only listens")
}
