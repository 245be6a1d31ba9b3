package assure

import (
	"context"
	"time"

	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

// link carries what one node has to say to another.
type link struct {
	from, to *node
	parcels  *stm.Var[[]parcel]
}

type parcel struct {
	ms []any
	at time.Time
}

func (l *link) send(ctx context.Context) error {
	for {
		ms, err := stm.Query(ctx, func(tx *stm.Tx) []any {
			r := l.from.up.Get(tx)
			tx.Check(r != nil)
			ms := r.Owed(tx, rule.Peer(l.to.at))
			tx.Check(len(ms) > 0)
			return ms
		})
		if err != nil {
			return err
		}
		p := parcel{ms, env.Now(ctx).Add(l.from.cluster.delay(ctx))}
		err = stm.Do(ctx, func(tx *stm.Tx) error {
			ps := l.parcels.Get(tx)
			if n := len(ps); n > 0 && ps[n-1].at.After(p.at) {
				p.at = ps[n-1].at // in order, as a stream is
			}
			l.parcels.Set(tx, append(ps[:len(ps):len(ps)], p))
			return nil
		})
		if err != nil {
			return err
		}
	}
}

// hear loses what comes to a node that is down.
func (l *link) hear(ctx context.Context) error {
	for {
		err := stm.Do(ctx, func(tx *stm.Tx) error {
			ps := l.parcels.Get(tx)
			if len(ps) == 0 || !env.Reached(tx, ps[0].at) {
				return stm.ErrRetry
			}
			l.parcels.Set(tx, ps[1:])
			if r := l.to.up.Get(tx); r != nil {
				return r.Receive(tx, rule.Peer(l.from.at), ps[0].ms...)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
}
