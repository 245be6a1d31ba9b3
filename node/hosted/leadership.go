package hosted

import (
	"context"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// stuckTimeouts is how long a leader may take to apply a committed entry before it hands over.
const stuckTimeouts = 5

// lead does the work of a log's leader whenever this member is that.
func (m *machine) lead(ctx context.Context) error {
	return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		if err := s.Daemon(ctx, "yield", func(ctx context.Context, ready func()) error { ready(); return m.yieldWhenStuck(ctx) }); err != nil {
			return err
		}
		return m.propose(ctx)
	}, registry.WithName("leader"))
}

func (m *machine) leads(tx *stm.Tx) bool {
	leader, known := m.replica.Log().Leader(tx)
	return known && leader == m.self
}

// yieldWhenStuck hands over while this member leads and applies nothing. Elections compare logs, not
// chains, so a member can win one although it lacks blocks that it cannot get, or its ledger has halted.
func (m *machine) yieldWhenStuck(ctx context.Context) error {
	for {
		before, err := stm.Query(ctx, func(tx *stm.Tx) host.Status { tx.Check(m.leads(tx)); return m.replica.Status(tx) })
		if err != nil {
			return err
		}
		err = env.Sleep(ctx, stuckTimeouts*m.Timeout)
		for stuck := before.Height < before.Log.Committed; stuck && err == nil; {
			stuck, err = stm.Query(ctx, func(tx *stm.Tx) bool { return m.leads(tx) && m.replica.Log().Applied(tx) == before.Height })
			if stuck {
				err = m.stepAside(ctx)
			}
		}
		if err != nil {
			return err
		}
	}
}

// stepAside offers the leadership of a member that can make no block to a random one, which may be able to.
func (m *machine) stepAside(ctx context.Context) error {
	if err := env.Sleep(ctx, m.Timeout); err != nil {
		return err
	}
	if to := consensus.ID(m.Genesis.Keys[env.Rand(ctx).IntN(len(m.Genesis.Keys))]); to != m.self {
		_ = m.replica.Log().TransferLeadership(ctx, to) // if that member is down, the next attempt draws again
	}
	return ctx.Err()
}
