package main

import (
	"context"
	"time"

	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/stm"
)

type command struct {
	Name, Owner string
	Release     bool
	TTL         time.Duration // since version 2; 0 holds the lock until it is released
}

type lock struct {
	Owner string
	Token uint64
	Since time.Time     // since version 2
	TTL   time.Duration // since version 2
}

type locks struct {
	service.Snapshotter
	held   *service.Map[string, lock]
	grants *service.Value[int] // since version 2
}

func newLocks() locks {
	held, grants := service.NewMap[string, lock](), service.NewValue(0)
	return locks{service.Combine(map[string]service.Snapshotter{"": held, "grants": grants}), held, grants}
}

func (m locks) Apply(ctx context.Context, index uint64, c command) (lock, error) {
	leases, now := service.Version(ctx) >= 2, service.Now(ctx)
	if c.TTL != 0 && !leases {
		return lock{}, service.ErrUnknownCommand // as version 1 answers
	}
	return stm.Query(ctx, func(tx *stm.Tx) lock {
		l, held := m.held.Get(tx, c.Name)
		free := !held || l.TTL != 0 && now.Sub(l.Since) >= l.TTL
		switch {
		case c.Release && l.Owner == c.Owner:
			m.held.Delete(tx, c.Name)
		case !c.Release && free && leases:
			m.held.Set(tx, c.Name, lock{c.Owner, index, now, c.TTL})
			m.grants.Set(tx, m.grants.Get(tx)+1)
		case !c.Release && free: // exactly as version 1 does
			m.held.Set(tx, c.Name, lock{Owner: c.Owner, Token: index})
		}
		l, _ = m.held.Get(tx, c.Name)
		return l
	})
}
