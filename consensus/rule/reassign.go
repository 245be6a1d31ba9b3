package rule

import (
	"context"
	"encoding/binary"
	"fmt"

	"github.com/synodkit/synod/store"
)

// ownerOffset is where an identity record names its process.
const ownerOffset = 8

// Reassign makes the stored state of the named table that of another process, to seed a member from
// a copy of a peer's store. The table must not be running. Whether the process may safely continue
// from that state depends on the protocol: package node/recovery has the condition for Raft.
func Reassign(ctx context.Context, st store.Store, table string, to Peer) error {
	id, err := st.Get(prefix(table))
	if err != nil {
		return fmt.Errorf("rule: reading the identity of %s: %w", table, err)
	}
	if len(id) < ownerOffset+4 {
		return alien(table, "its identity is unreadable")
	}
	binary.LittleEndian.PutUint32(id[ownerOffset:], uint32(to))
	return sign(ctx, st, prefix(table), id)
}
