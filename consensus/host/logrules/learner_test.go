package logrules_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/kraft"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/consensus/zab"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
)

// The first leader alone stores the promotion of a learner. The second reaches only that learner, and
// never returns. The first then needs the learner's vote, and the third voter needs that of the first.
func TestLearnerDoesNotBlockElections(t *testing.T) {
	const learner = 3
	for _, p := range []struct {
		host.Protocol
		promotes, leads string // rules
	}{
		{raft.Protocol(), "§4.3 join", "§3.4 lead"},
		{zab.Protocol(), "reconfig: propose", "LeaderProcessACKEPOCH of a quorum"},
		{kraft.Protocol(), "AcceptAddVoterRequest", "BecomeLeader"},
	} {
		fired := map[string]int{}
		record := func(node int, c *host.Config) {
			c.Trace = func(_ context.Context, f rule.Fired) { fired[f.Rule] = node }
		}
		script := func(ctx context.Context, n *assure.Network) error {
			log, err := n.Leader(ctx)
			if err != nil {
				return err
			}
			if err := log.ChangeMembers(ctx, host.MemberChange{Add: []host.LogMember{{ID: assure.ID(learner), Learner: true}}}); err != nil {
				return err
			}
			return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
				// next returns the next node at which a rule fires, before its messages arrive.
				next := func(name string) int {
					for fired[name] = -1; fired[name] < 0 && err == nil; {
						err = env.Sleep(ctx, 5*time.Millisecond)
					}
					return fired[name]
				}
				s.Go("promote", func(ctx context.Context) error {
					ctx, cancel := env.WithTimeout(ctx, 5*time.Second)
					defer cancel()
					_ = log.ChangeMembers(ctx, host.MemberChange{Promote: []consensus.ID{assure.ID(learner)}}) // its leader stops
					return nil
				})
				first := next(p.promotes)
				err = errors.Join(err, n.Stop(ctx), n.Start(ctx, (first+1)%3, (first+2)%3, learner))
				second := next(p.leads)
				third := 3 - first - second
				err = errors.Join(err, n.Stop(ctx, third), env.Sleep(ctx, time.Second/2), n.Stop(ctx, second), n.Start(ctx, first, third))
				_, missing := n.Leader(ctx)
				return errors.Join(err, missing)
			})
		}
		name, _ := p.Describe()
		assert.NoError(t, sim.Run(1, func(ctx context.Context) error {
			return assure.Cluster{Protocol: p.Protocol, Members: 3, Spares: 1, Configure: record}.Run(ctx, script)
		}).Err, name)
	}
}
