package host

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodkit/synod/consensus/internal/loop"
	"github.com/synodkit/synod/consensus/internal/roster"
	"github.com/synodkit/synod/store"
)

// DeleteLog deletes what a log protocol has stored for a LogConfig.Group. No replica may be running on it.
// If it fails, call it again.
//
// The member can return with LogConfig.Join, and then waits until it has been removed and added again.
// One small record stays, so that it can tell the new membership from the old one, which a lagging peer
// may still list.
func DeleteLog(ctx context.Context, st store.Store, protocol, group string) error {
	if protocol == "" || !isLogName(protocol) || !isLogName(group) {
		return fmt.Errorf("%w: %q and %q are not the names of a protocol and a group", ErrConfig, protocol, group)
	}
	s := newLogStore(&Config{Store: st, Log: LogConfig{Group: group}}, &logProtocol{name: protocol})
	// The records of a group have no protocol in their keys, so those of another protocol's log would be deleted.
	if stored, err := st.Get([]byte(s.key(logProtocolKey))); err == nil && isLogName(string(stored)) && string(stored) != protocol {
		return fmt.Errorf("%w: the log of group %q was written by protocol %s, not %s", ErrConfig, group, stored, protocol)
	}
	if id, err := loadLogRecord[roster.Identity](s, logIdentityKey); err == nil && id.Joined() { // a damaged log is deleted too
		b := new(store.Batch)
		b.Put(s.formerKey(), s.codec.Append(nil, id))
		if err := loop.Commit(ctx, st, b); err != nil {
			return err
		}
	}
	return s.forget(ctx)
}

// formerKey lies outside the keys of every log.
func (s *logStore) formerKey() []byte { return []byte("deleted-log/" + s.config.Log.Group) }

func (s *logStore) loadFormer() error {
	raw, err := s.config.Store.Get(s.formerKey())
	if errors.Is(err, store.ErrNotFound) {
		return nil
	}
	var id roster.Identity
	if err == nil {
		id, err = decodeLogRecord[roster.Identity](s, raw)
	}
	if err != nil {
		return fmt.Errorf("consensus: reading %q: %w", s.formerKey(), err)
	}
	s.former = &id
	return nil
}

// isFormer reports whether a roster lists this replica with the membership of a deleted store, or an earlier one.
func (s *logStore) isFormer(r roster.Roster, self roster.Member) bool {
	return s.former != nil && r.Origin == s.former.Roster.Origin && self.Since <= s.former.Self.Since
}
