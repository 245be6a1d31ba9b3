package pbft_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/modsmart"
	"github.com/synodkit/synod/consensus/smartbft"
	"github.com/synodkit/synod/stm"
)

func TestRequestsAreForwardedToTheLeader(t *testing.T) {
	bothProtocols(t, func(t *testing.T, p host.Protocol) {
		c, large := &cluster{}, strings.Repeat("x", 100<<10)
		c.run(t, p, func() {
			c.sleep(time.Second)
			c.submit("a", 2)
			c.submit(large, 3)
			c.sleep(700 * time.Millisecond)
			c.ElementsMatch([]string{"a", large}, c.apps[1].applied)
			c.Zero(c.failed)
			c.Zero(c.apps[1].added)
		})
	})
}

// It may still be on its way from the client to the leader, and a copy would take as long again.
func TestLargeRequestIsForwardedLater(t *testing.T) {
	c := &cluster{tune: func(_ int, config *host.Config) { config.Requests.Complain = time.Second }}
	c.run(t, modsmart.Protocol(), func() {
		c.submit(strings.Repeat("x", 512<<10), 3)
		c.sleep(2 * time.Second)
		c.Zero(c.apps[0].added)
		c.sleep(time.Second)
		c.Equal(1, c.apps[0].added)
		c.Len(c.apps[1].applied, 1)
		c.Zero(c.failed)
	})
}

// The leader decides every height in time, but without the request, which only one member has.
func TestCensoringLeaderIsReplaced(t *testing.T) {
	for complain, applied := range map[time.Duration][]string{0: {"a"}, time.Hour: nil} {
		c := &cluster{omits: func(node int, _ string) bool { return node == 0 }}
		c.tune = func(_ int, config *host.Config) { config.Requests.Complain = complain }
		c.run(t, modsmart.Protocol(), func() {
			c.submit("a", 3)
			c.sleep(12 * time.Second)
			c.Equal(applied, c.apps[2].applied)
			c.Equal(len(applied), c.status(2).Leader, "the next leader gets its full time")
		})
	}
}

// The leader pauses, and then decides as fast as it can between two periodic checks, which are 3 s apart.
func TestBurstOfDecisionsDoesNotOutrunAnUrgentRequest(t *testing.T) {
	for _, pause := range []time.Duration{9100 * time.Millisecond, 21100 * time.Millisecond} {
		c := &cluster{refuses: func(node int, _ string) bool { return node == 0 }}
		c.tune = func(_ int, config *host.Config) { config.Pace = consensus.Pacemaker{First: time.Minute} }
		c.run(t, modsmart.Protocol(), func() {
			c.sleep(time.Second)
			c.submit(urgentWord, 1, 2, 3)
			c.sleep(pause - time.Second)
			c.busy = true
			c.submit("a", 0)
			c.advance(16)
			c.Contains(c.apps[2].applied, urgentWord)
		})
	}
}

func TestComplaintEndsATurnEarly(t *testing.T) {
	c := &cluster{omits: func(node int, _ string) bool { return node == 0 }}
	c.tune = func(_ int, config *host.Config) {
		config.Requests = host.RequestTimeouts{Forward: 100 * time.Millisecond, Complain: 400 * time.Millisecond}
	}
	c.run(t, smartbft.Protocol(), func() {
		c.sleep(time.Second)
		c.submit("a", 0, 1, 2, 3)
		c.sleep(time.Second)
		c.Equal([]string{"a"}, c.apps[2].applied)
		c.Equal("01", c.makers)
	})
}

func TestRequestThatOthersRefuseIsDropped(t *testing.T) {
	bothProtocols(t, func(t *testing.T, p host.Protocol) {
		c := &cluster{refuses: func(int, string) bool { return true }}
		c.tune = func(_ int, config *host.Config) { config.Requests.Drop = 5 * time.Second }
		c.run(t, p, func() {
			c.submit("a", 3)
			c.sleep(9 * time.Second)
			c.Zero(c.apps[3].dropped)
			c.sleep(time.Second)
			c.Equal(1, c.apps[3].dropped)
			c.Zero(c.failed, "one complaint changes no leader")
			c.submit("b", 0)
			c.advance(1)
		})
	})
}

func TestFloodOfRequestsDisplacesOnlyItsOwn(t *testing.T) {
	c := &cluster{refuses: func(_ int, word string) bool { return word != "a" }}
	c.run(t, modsmart.Protocol(), func() {
		forward := func(from int, word string, times int) {
			message := append([]byte{3, 8: 0}, word...)
			for range times {
				c.NoError(stm.Do(c.ctx, func(tx *stm.Tx) error { return c.Replica(tx, 0).Deliver(tx, assure.ID(from), message) }))
			}
			c.sleep(time.Millisecond)
		}
		forward(1, "slow", 1)
		forward(2, "a", 1)
		forward(1, strings.Repeat("x", 256<<10), 500)
		forward(9, "stranger", 100)
		c.advance(1)
		c.Equal([]string{"a"}, c.apps[3].applied)
		c.LessOrEqual(c.apps[0].added, 2+16, "4 MiB wait for each member")
	})
}

func TestNegativeRequestTimeoutIsRefused(t *testing.T) {
	_, err := smartbft.Protocol().New(host.Config{Requests: host.RequestTimeouts{Drop: -time.Second}})
	require.ErrorIs(t, err, host.ErrConfig)
	require.ErrorContains(t, err, "Drop:-1s")
}
