package records

import (
	"context"
	"encoding/binary"
	"fmt"

	"github.com/synodkit/synod/store"
)

// What follows the protocol's name in a key. Numbers have 8 bytes.
const (
	Genesis         = "/genesis" // the tip before the first height
	Tip             = "/tip"     // the tip after the last applied decision
	EpochTips       = "/epoch/"  // height; the tips at which members changed
	RecentTips      = "/recent/" // height modulo 2; the tip before the last, which a shared snapshot names
	Digests         = "/digests"
	Decisions       = "/decision/" // height
	Proofs          = "/proof/"    // height; a decision whose payload the application keeps
	Abstention      = "/abstention"
	Versions        = "/version"    // of the rules
	Statements      = "/statements" // of the members, by which the replica has last switched its rules
	Era             = "/era"        // absent in era 0
	Convictions     = "/convicted/" // member ID; the epoch of its newest decided offence
	Journal         = "/journal/"   // height, number
	ValidBodies     = "/block/"     // height, hash
	OtherBodies     = "/unchecked/" // height, hash
	SharedSnapshots = "/streamed/"  // those that peers may fetch; see package snapshot
	LocalSnapshots  = "/local/"     // all others

	// Releases up to v0.2.0 wrote these in place of LocalSnapshots.
	LegacySnapshot = "/snapshot"
	LegacyManifest = "/manifest" // in place of LegacySnapshot, for a snapshot in parts
	LegacyParts    = "/part/"    // height, index in 4 bytes
)

// StoreEra is a whole key. It repeats the current era for those who do not know the protocol.
const StoreEra = "host_era"

// DeletesMax bounds the deletions in one batch.
const DeletesMax = 10_000

// Space is the part of a store that belongs to one protocol.
type Space struct {
	store.Store
	Protocol string
}

// Key returns the key of a record.
func (s Space) Key(name string, numbers ...uint64) []byte {
	key := append(append(make([]byte, 0, 64), s.Protocol...), name...)
	for _, n := range numbers {
		key = binary.BigEndian.AppendUint64(key, n)
	}
	return key
}

// TableName returns the name under which the rules of an epoch store their state.
func TableName(protocol string, epoch uint64) string { return fmt.Sprintf("%s-%d", protocol, epoch) }

// Section returns the range of the keys that begin with a name.
func (s Space) Section(name string) (from, to []byte) {
	from, to = s.Key(name), s.Key(name)
	to[len(to)-1]++
	return from, to
}

// LastNumber returns the number with which a key ends.
func LastNumber(key []byte) uint64 { return binary.BigEndian.Uint64(key[len(key)-8:]) }

// Commit writes a batch and waits until it is durable.
func (s Space) Commit(ctx context.Context, b *store.Batch) error {
	ticket, err := s.Apply(ctx, b, store.Durable)
	if err != nil {
		return err
	}
	return ticket.Wait(ctx)
}

// DeleteRange durably deletes the keys from from up to, but not including, to.
func (s Space) DeleteRange(ctx context.Context, from, to []byte) error {
	for {
		b := new(store.Batch)
		for e, err := range s.Scan(from, to) {
			if err != nil {
				return err
			}
			b.Delete(e.Key)
			if b.Len() == DeletesMax {
				break
			}
		}
		if err := s.Commit(ctx, b); err != nil || b.Len() < DeletesMax {
			return err
		}
	}
}

// Has reports whether a key begins with a name. It is also true if the store fails, so that the caller
// goes on to meet the error.
func (s Space) Has(name string) bool {
	for range s.Scan(s.Section(name)) {
		return true
	}
	return false
}
