package process_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/node/health"
)

// idleChain observes one validator of a chain that waits for transactions.
type idleChain struct{ process.Attendance }

// wait lets seconds pass without a block, and returns the validator's presence.
func (c *idleChain) wait(seconds int, reachable bool) health.Presence {
	for range seconds {
		c.observe(process.Observed{Reachable: reachable}, true)
	}
	return c.Validators[0].Presence
}

// vote lets the validator take part in a block.
func (c *idleChain) vote(reachable bool) {
	c.observe(process.Observed{Seen: true, Turns: 1, Reachable: reachable}, false)
}

func (c *idleChain) observe(m process.Observed, idle bool) {
	m.ID = "v"
	m.Weight = 1
	o := process.Observation{Evidence: process.Votes, Quorum: 1, Members: []process.Observed{m}, Passed: time.Second, Fresh: time.Hour, Idle: idle}
	c.Attendance = c.Next(o, nil)
}

func TestEachRestartDuringOneWaitHasItsGrace(t *testing.T) {
	var c idleChain
	c.vote(true)
	for range 3 {
		require.Equal(t, health.PresenceActive, c.wait(60, true))
		require.Equal(t, health.PresenceUnknown, c.wait(5, false))
	}
	require.Equal(t, health.PresenceAbsent, c.wait(10, false))
}

func TestARelayedValidatorIsAbsentForOneWaitAtMost(t *testing.T) {
	var c idleChain
	c.vote(true)
	require.Equal(t, health.PresenceAbsent, c.wait(60, false))
	c.vote(false)
	require.Equal(t, health.PresenceActive, c.wait(60, false))
}
