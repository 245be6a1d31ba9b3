package service

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnode"
	"github.com/synodkit/synod/stm"
)

// quietProber returns the prober of an idle log on a node with many groups.
func quietProber(timeout time.Duration) *prober {
	node := &Node{groups: stm.NewVar(make([]*registration, quietGroups))}
	s := &settings{config: Config{Node: node, Timeout: timeout}, traits: host.Traits{Log: true}}
	view := &clusterView{host: stm.NewVar[*host.Replica](nil), probes: stm.NewVar(map[ID]probe{})}
	return &prober{settings: s, view: view, backlog: stm.NewVar(backlog{})}
}

func TestStepOfTheClockMovesNoQuietPing(t *testing.T) {
	const timeout, pauses = time.Second, 5
	for _, step := range []time.Duration{time.Hour, -time.Hour} {
		var pings []time.Time
		report := sim.Run(1, func(ctx context.Context) error {
			pr := quietProber(timeout)
			machine := simnode.New(ctx, "member", simnode.Clock{})
			machine.UseMonotonicClock()
			ping := func(ctx context.Context) error {
				for ctx.Err() == nil {
					pings = append(pings, env.Now(ctx))
					pr.pause(ctx, probe{}, func(*stm.Tx) bool { return false })
				}
				return ctx.Err()
			}
			err := errors.Join(machine.Start(ctx, ping), env.Sleep(ctx, timeout/2))
			machine.StepClock(step)
			return errors.Join(err, env.Sleep(ctx, pauses*quietTimeouts*timeout), machine.Crash(ctx))
		})
		require.NoError(t, report.Err)
		if assert.Len(t, pings, 1+pauses, "after a step of %v", step) {
			assert.Equal(t, quietTimeouts*timeout, pings[1].Sub(pings[0]), "across a step of %v", step)
		}
	}
}
