package service

import (
	"context"
	"testing"
	"time"

	"github.com/synodkit/synod/consensus/host"
)

const shortTimeout, longTimeout = 100 * time.Millisecond, time.Second

// Each member has its own Timeout, so they differ while an operator changes it. Here every quorum needs a
// member of each kind. All timeouts grow by the same ratio, so failed rounds never close that gap.
func TestUnequalTimeouts(t *testing.T) {
	forProtocols(t, []string{"algorand"}, func(t *testing.T, p host.Protocol) {
		simulate(t, 1, p, func(w *world) {
			members := w.founders()
			for i, m := range members {
				m.config.Timeout = shortTimeout
				if i%2 == 1 {
					m.config.Timeout = longTimeout
				}
				w.NoError(m.start())
			}
			for _, m := range members {
				w.NoError(w.within(foundingTimeouts*longTimeout, func(ctx context.Context) error {
					return second(m.Propose(ctx, increment{Name: "n"}))
				}))
			}
		})
	})
}

// The other members cannot follow a single quick one, which might be faulty, but they need its vote.
func TestQuorumNeedsOneMemberWithAShortTimeout(t *testing.T) {
	forProtocols(t, []string{"algorand"}, func(t *testing.T, p host.Protocol) {
		simulate(t, 1, p, func(w *world) {
			members := w.founders()
			for _, m := range members {
				m.config.Timeout = longTimeout
			}
			members[0].config.Timeout = shortTimeout
			for _, m := range members {
				w.NoError(m.start())
			}
			w.awaitFounding(members...)
			members[len(members)-1].stop()
			w.NoError(w.within(5*foundingTimeouts*longTimeout, func(ctx context.Context) error {
				return second(members[1].Propose(ctx, increment{Name: "n"}))
			}))
		})
	})
}
