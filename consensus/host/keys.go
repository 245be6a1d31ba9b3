package host

import (
	"context"
	"encoding/binary"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/internal/hostrecord"
	"github.com/synodkit/synod/store"
)

// keyspace is a protocol's name, which begins its keys in the store.
type keyspace string

// What follows the name. Numbers have 8 bytes.
const (
	genesisKey    = hostrecord.GenesisKey
	tipKey        = hostrecord.TipKey
	digestsKey    = "/digests" // see storeDigests
	abstentionKey = "/abstention"
	stateKey      = "/snapshot"
	manifestKey   = "/manifest" // in place of stateKey, for a snapshot in parts
	statePartKeys = "/part/"    // height, index in 4 bytes
	decisionKeys  = hostrecord.DecisionKeys
	proofKeys     = hostrecord.ProofKeys
	journalKeys   = "/journal/"   // height, number
	validBodyKeys = "/block/"     // height, hash
	otherBodyKeys = "/unchecked/" // height, hash

	deletesMax = 10_000 // in one batch
)

func (k keyspace) key(name string, numbers ...uint64) []byte {
	return hostrecord.Key(string(k), name, numbers...)
}

// section returns the range of the keys that begin with a name.
func (k keyspace) section(name string) (from, to []byte) {
	from, to = k.key(name), k.key(name)
	to[len(to)-1]++
	return from, to
}

func (k keyspace) body(b *body) []byte {
	if b.valid {
		return append(k.key(validBodyKeys, b.Height), b.hash[:]...)
	}
	return append(k.key(otherBodyKeys, b.Height), b.hash[:]...)
}

func (k keyspace) table(epoch uint64) string { return hostrecord.TableName(string(k), epoch) }

func (k keyspace) forgetTable(ctx context.Context, st store.Store, epoch uint64) error {
	return rule.Table[struct{}]{Name: k.table(epoch)}.Forget(ctx, st)
}

func lastNumber(key []byte) uint64 { return binary.BigEndian.Uint64(key[len(key)-8:]) }

func writeDurably(ctx context.Context, st store.Store, b *store.Batch) error {
	ticket, err := st.Apply(ctx, b, store.Durable)
	if err != nil {
		return err
	}
	return ticket.Wait(ctx)
}

func deleteKeys(ctx context.Context, st store.Store, from, to []byte) error {
	for {
		b := new(store.Batch)
		for e, err := range st.Scan(from, to) {
			if err != nil {
				return err
			}
			if b.Delete(e.Key); b.Len() == deletesMax {
				break
			}
		}
		if err := writeDurably(ctx, st, b); err != nil || b.Len() < deletesMax {
			return err
		}
	}
}
