package raft

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/internal/loop"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/store"
)

// The record in which package rule says whose state a store holds, and the offsets of two of its fields.
const (
	identityKey     = "rule/raft\x00"
	identitySelf    = 8
	identityCluster = 20 // to the end
)

// AdoptStore prepares the store of a standalone raft.Replica for [FixedProtocol]. v0.8.0 is the last
// release that wrote such stores. No server may be running on st.
//
// The store had old as Config.Cluster, and gets cluster as host.Config.Cluster. servers is the
// Options.Servers of its first start, which is empty for a server that joined later. It is recorded
// unless the store has a configuration already. The call may be repeated, also after a crash.
//
// Afterwards list the members in Log.Members by server number, with a placeholder for each unused
// number. The replica's status lists placeholders, but no quorum counts them, since the stored
// configuration prevails. The members can no longer change.
//
// Stop the old cluster only after all members have every command over 8 MiB, which the host's sessions
// are not sized for.
//
// AdoptStore returns [ErrConfig] and changes nothing if st has no log of old, or if its last vote
// contradicts servers.
func AdoptStore(ctx context.Context, st store.Store, old []byte, cluster chain.Hash, servers Servers) error {
	identity, err := st.Get([]byte(identityKey))
	if errors.Is(err, store.ErrNotFound) || err == nil && len(identity) < identityCluster {
		return fmt.Errorf("%w: the store has no log of a raft.Replica", ErrConfig)
	}
	if err != nil {
		return fmt.Errorf("raft: reading the store's identity: %w", err)
	}
	if stored := identity[identityCluster:]; !bytes.Equal(stored, old) {
		if bytes.Equal(stored, cluster[:]) {
			return nil
		}
		return fmt.Errorf("%w: the store's cluster is %q, not %q", ErrConfig, stored, old)
	}

	// The servers come first, since the new identity makes a further call return early.
	self := rule.Peer(binary.LittleEndian.Uint32(identity[identitySelf:]))
	if err := recordServers(ctx, rule.Wiring{Self: self, Cluster: old, Store: st}, servers); err != nil {
		return err
	}
	b := new(store.Batch)
	b.Put([]byte(identityKey), slices.Concat(identity[:identityCluster], cluster[:]))
	if err := loop.Commit(ctx, st, b); err != nil {
		return fmt.Errorf("raft: writing the store's identity: %w", err)
	}
	return nil
}

// recordServers checks a store as a start does, and makes its first configuration durable. Otherwise a
// store of v0.1.0, or one before its first term, would take the placeholders of the next start as voters.
func recordServers(ctx context.Context, w rule.Wiring, servers Servers) error {
	var refusal error
	t := replicaTable(Options{Servers: servers})
	t.Rules = []rule.Rule[*server]{rule.Upon("host: adopt the store", func(tx *rule.Tx, s *server) bool {
		return tx.Given("after a start", !s.started.Get(tx))
	}, func(tx *rule.Tx, s *server) {
		s.started.Set(tx, true)
		if refusal = s.checkStore(tx); refusal == nil {
			s.configs.Set(tx, s.configs.Get(tx)) // which writes the initial value, if that is what it has
		}
	})}
	w.Out = func(context.Context, []rule.Message) error { return nil }
	rules, err := rule.Open(ctx, t, w)
	if err != nil {
		return err
	}
	err = rules.Turn(ctx)
	return cmp.Or(err, refusal)
}
