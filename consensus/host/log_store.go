package host

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/host/internal/records"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/loop"
	"github.com/synodkit/synod/consensus/internal/roster"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/store"
)

// A log's keys, apart from its rules', are "log/GROUP/" and one of these. The protocol's name is
// not part of them, so that another protocol notices the store instead of starting empty beside it.
const (
	logIdentityKey  = "identity"
	logProtocolKey  = "protocol"
	logPositionKey  = "position" // up to which a DurableMachine was synced
	logAppliedKey   = "applied"  // see LogConfig.Replay
	logSnapshotKeys = "snapshots/"
	logBackupKeys   = "backup/" // while one is exported or imported
)

// logStore owns the records that the host keeps beside a log's rules. Each record is written together
// with the protocol's name, and an identity opens only for its own protocol, cluster and member.
type logStore struct {
	config   *Config
	protocol *logProtocol
	codec    *canon.Codec

	former *roster.Identity // of the store that DeleteLog has deleted, or nil; set before any link exists
}

func newLogStore(c *Config, p *logProtocol) *logStore {
	return &logStore{config: c, protocol: p, codec: logRecords()}
}

func (s *logStore) key(name string) string { return logKeyPrefix(s.config.Log.Group) + name }

func (s *logStore) tableName() string {
	return strings.TrimSuffix(s.protocol.name+"/"+s.config.Log.Group, "/")
}

// rulesHaveRun reports whether the store has any state of this log's rules.
func (s *logStore) rulesHaveRun() (bool, error) {
	prefix := "rule/" + s.tableName()
	for _, err := range s.config.Store.Scan([]byte(prefix+"\x00"), []byte(prefix+"\x01")) {
		return err == nil, err
	}
	return false, nil
}

// loadLogRecord returns a stored record, or its zero value if there is none.
func loadLogRecord[T any](s *logStore, name string) (record T, _ error) {
	raw, err := s.config.Store.Get([]byte(s.key(name)))
	if errors.Is(err, store.ErrNotFound) {
		return record, nil
	}
	if err == nil {
		record, err = decodeLogRecord[T](s, raw)
	}
	if err != nil {
		return record, fmt.Errorf("consensus: reading %q: %w", s.key(name), err)
	}
	return record, nil
}

func decodeLogRecord[T any](s *logStore, raw []byte) (T, error) {
	decoded, err := s.codec.Decode(raw)
	record, ok := decoded.(T)
	if err == nil && !ok {
		err = fmt.Errorf("consensus: found a %T instead of a %T", decoded, record)
	}
	return record, err
}

func (s *logStore) recordBatch(name string, record any) *store.Batch {
	b := new(store.Batch)
	b.Put([]byte(s.key(logProtocolKey)), []byte(s.protocol.name))
	b.Put([]byte(s.key(name)), s.codec.Append(nil, record))
	return b
}

func (s *logStore) saveRecord(ctx context.Context, name string, record any) error {
	return loop.Commit(ctx, s.config.Store, s.recordBatch(name, record))
}

// openIdentity checks whose store this is, and founds the cluster at the first start. applied is
// the last entry of which there is any state.
func (s *logStore) openIdentity(ctx context.Context, applied uint64) (*roster.Identity, error) {
	c := s.config
	id, err := loadLogRecord[roster.Identity](s, logIdentityKey)
	if err != nil {
		return nil, err
	}
	if id.Joined() {
		return &id, s.checkIdentity(&id)
	}
	used, err := s.rulesHaveRun()
	switch {
	case err != nil:
		return nil, err
	case applied > 0:
		return nil, fmt.Errorf("%w: there is state up to entry %d but no log; empty both, or repeat an interrupted Bootstrap", replog.ErrDataLost, applied)
	case used:
		return nil, fmt.Errorf("%w: the store has a log of %s without a member list, so another form of the protocol wrote it", ErrOtherCluster, s.protocol.name)
	case c.Log.Join && len(c.Log.Members) == 0:
		return nil, fmt.Errorf("%w: Log.Join needs Log.Members to learn the membership from", ErrConfig)
	case c.Log.Join:
		return &id, s.loadFormer()
	case c.RequireState:
		return nil, fmt.Errorf("%w: the store is empty, and RequireState is set", replog.ErrDataLost)
	}
	if id, err = s.found(ctx, nil); err != nil {
		return nil, err
	}
	return &id, s.saveRecord(ctx, logIdentityKey, id)
}

// found returns the identity of a founding member. state names the backup that it begins with.
func (s *logStore) found(ctx context.Context, state []byte) (roster.Identity, error) {
	c := s.config
	first, err := roster.First(c.Cluster, append([]byte(s.protocol.name+"/"), state...), additionsOf(c.Log.Members), s.protocol.numbers)
	if err != nil {
		return roster.Identity{}, fmt.Errorf("%w: Log.Members: %w", ErrConfig, err)
	}
	self, ok := first.Find(c.Self)
	if !ok {
		return roster.Identity{}, fmt.Errorf("%w: Self, %v, is not among the first members; set Log.Join to be added later", ErrConfig, c.Self)
	}
	return roster.Identity{Self: self, Nonce: env.Rand(ctx).Uint64() | 1, First: first, Roster: first}, nil
}

func (s *logStore) checkIdentity(id *roster.Identity) error {
	protocol, err := s.config.Store.Get([]byte(s.key(logProtocolKey)))
	switch {
	case err != nil:
		return fmt.Errorf("consensus: reading the store's protocol: %w", err)
	case string(protocol) != s.protocol.name:
		return fmt.Errorf("%w: the store was written by protocol %s, not %s", ErrOtherCluster, protocol, s.protocol.name)
	case id.Roster.Cluster != s.config.Cluster:
		return fmt.Errorf("%w: the store belongs to cluster %v, not %v", ErrOtherCluster, id.Roster.Cluster, s.config.Cluster)
	case id.Self.ID != s.config.Self:
		return fmt.Errorf("%w: the store belongs to member %v, not %v", ErrOtherCluster, id.Self.ID, s.config.Self)
	}
	return checkStanding(id)
}

// checkStanding returns an error if the cluster expects another store under this member's ID.
func checkStanding(id *roster.Identity) error {
	if id.Lost {
		return fmt.Errorf("%w: the cluster knows %v with another store; remove the member, then add it again with an empty store and Join",
			replog.ErrDataLost, id.Self.ID)
	}
	if id.Roster.Index(id.Self.ID) >= 0 && !id.Active() {
		return fmt.Errorf("%w: this store is from before %v was removed and added again; start with an empty store and Join", ErrNotMember, id.Self.ID)
	}
	return nil
}

// forget deletes the log, and then its roster and snapshots. The members found a new log at their next start.
func (s *logStore) forget(ctx context.Context) error {
	if err := (rule.Table[any]{Name: s.tableName()}).Forget(ctx, s.config.Store); err != nil {
		return err
	}
	space := records.Space{Store: s.config.Store}
	from, to := space.Section(s.key(""))
	return space.DeleteRange(ctx, from, to)
}
