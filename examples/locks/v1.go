package main

import (
	"context"

	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/stm"
)

// commandV1 takes a free lock, or releases the owner's. Its result is the lock afterwards.
type commandV1 struct {
	Name, Owner string
	Release     bool
}

type lockV1 struct {
	Owner string
	Token uint64 // for fencing: higher than that of any earlier owner
}

type locksV1 struct{ *service.Map[string, lockV1] }

func (m locksV1) Apply(ctx context.Context, index uint64, c commandV1) (lockV1, error) {
	return stm.Query(ctx, func(tx *stm.Tx) lockV1 {
		switch l, held := m.Get(tx, c.Name); {
		case c.Release && l.Owner == c.Owner:
			m.Delete(tx, c.Name)
		case !c.Release && !held:
			m.Set(tx, c.Name, lockV1{c.Owner, index})
		}
		l, _ := m.Get(tx, c.Name)
		return l
	})
}
