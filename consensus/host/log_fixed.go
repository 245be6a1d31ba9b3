package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/canon"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/logcore"
	"github.com/synodkit/synod/consensus/internal/roster"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// errFixedMembers answers what a log without the host's own records cannot do.
var errFixedMembers = fmt.Errorf("%w: this protocol has fixed members and no backups", errors.ErrUnsupported)

// fixedLog drives a log whose entries, messages and snapshots are the protocol's own, without the
// host's frames. See logcore.Fixed.
type fixedLog struct {
	*logDriver
	runner logcore.Fixed
	codec  *canon.Codec
}

func (l *fixedLog) identity() *roster.Identity {
	id := &roster.Identity{Nonce: 1, Roster: roster.Roster{Cluster: l.config.Cluster, Version: 1}}
	for i, m := range l.config.Log.Members {
		id.Roster.Members = append(id.Roster.Members, roster.Member{ID: m.ID, Meta: m.Meta, Number: rule.Peer(i)})
	}
	slices.SortFunc(id.Roster.Members, func(a, b roster.Member) int { return cmp.Compare(a.ID, b.ID) })
	id.Roster.Config.Voters = id.Roster.Numbers()
	id.Self, _ = id.Roster.Find(l.config.Self)
	return id
}

func (l *fixedLog) run(ctx context.Context) (err error) {
	if !l.core.Claim(ctx) {
		return fmt.Errorf("%w: Run was called before: make a new Replica", ErrConfig)
	}
	defer func() { l.core.Stop(ctx, err) }()
	switch stored, err := loadLogRecord[roster.Identity](l.store, logIdentityKey); {
	case err != nil:
		return err
	case stored.Joined():
		return fmt.Errorf("%w: the store has a log whose members can change, and this form of %s has fixed ones", ErrOtherCluster, l.protocol.name)
	}
	id := l.identity()
	if err := stm.Do(ctx, func(tx *stm.Tx) error { return l.peers.publishIdentity(tx, id) }); err != nil {
		return err
	}
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("tick", l.monitor.tick)
		s.Go("report leaders", func(ctx context.Context) error { return l.reportLeaders(ctx, id.Roster) })
		return l.runner.RunFixed(ctx, l.core)
	})
}

func (l *fixedLog) reportLeaders(ctx context.Context, members roster.Roster) error {
	for last := (replog.Leadership{}); ; {
		now, err := stm.Query(ctx, func(tx *stm.Tx) replog.Leadership {
			tx.Check(l.core.Leadership.Get(tx) != last)
			return l.core.Leadership.Get(tx)
		})
		if err != nil {
			return err
		}
		e := Event{Kind: EventRound, Height: l.core.Applied.Load(ctx), Round: now.Term}
		last = now
		if now.Known {
			e.Member = members.ID(now.Leader)
		}
		l.config.Events.Emit(ctx, e)
	}
}

func (l *fixedLog) take(tx *stm.Tx, to consensus.ID) (messages [][]byte) {
	if m, ok := l.membership.roster(tx).Find(to); ok {
		for _, body := range l.core.Take(tx, m.Number) {
			messages = append(messages, l.codec.Append(nil, body))
		}
	}
	return messages
}

func (l *fixedLog) deliver(tx *stm.Tx, from consensus.ID, messages [][]byte) error {
	if len(messages) == 0 || !l.core.Running(tx) {
		return nil // lost, as if the replica were down
	}
	link := l.peers.link(tx, from)
	if link == nil {
		return fmt.Errorf("%w: %w: %v", ErrRefused, ErrNotMember, from)
	}
	var bodies []any
	for _, raw := range messages {
		body, err := l.codec.Decode(raw)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrMessage, err)
		}
		bodies = append(bodies, body)
	}
	if !link.heard.Get(tx) {
		link.heard.Set(tx, true)
	}
	m, _ := l.membership.roster(tx).Find(from)
	return l.core.Offer(tx, m.Number, bodies...)
}
