package roundwalk

import (
	"fmt"
	"math/rand/v2"

	"github.com/synodkit/synod/consensus/internal/steer"
)

const (
	idleMax     = 40  // attempts in a row without a step end the first phase
	busyMax     = 400 // steps in a row let time pass, although work is left
	timeoutsMax = 60  // for each process, and as many periods, must be enough to reach the goal
	expiriesMax = 20_000
)

func oneOf[T any](random *rand.Rand, xs ...T) T { return xs[random.IntN(len(xs))] }

func (k *walk) chance(p float64) bool { return k.random.Float64() < p }

// attack is the first phase. Each walk has its own length and its own rate of each fault.
func (k *walk) attack() {
	n := len(k.World.Peers)
	length := 1 + k.random.IntN(n*oneOf(k.random, 6, 30, 100))
	rate := func() float64 { return oneOf(k.random, 0, 0.02, 0.12) }
	crash, hurry, split, hostile, upgrade := rate(), rate(), rate(), 2*rate(), oneOf(k.random, 0.03, 0.1, 0.4)
	for idle := 0; len(k.events) < length && idle < idleMax && !k.atBound && k.running(); idle++ {
		before := len(k.events)
		switch p := k.random.IntN(n); {
		case k.chance(crash) && k.crashes < k.World.Crashes:
			k.crashes++
			k.try(steer.Step{Kind: steer.Crash, Process: p})
		case k.chance(upgrade/float64(1+k.switches*k.switches)) && k.upgrade(p):
			k.switches++
		case k.chance(hurry):
			k.expireAny()
		case k.chance(split):
			k.network.partition(k.Lossy)
		case k.chance(hostile):
			k.move(Hostile)
		case !k.work():
			k.unblock(idle)
		}
		if len(k.events) > before {
			idle = 0
		}
	}
}

// unblock ends a round in which nothing more can happen. What it withholds stays hidden for as long as
// timeouts and faulty authors can move the processes on.
func (k *walk) unblock(idle int) {
	p := k.random.IntN(len(k.resting))
	switch {
	case k.chance(0.3) && len(k.World.Faulty) > 0:
		k.network.lies++
		clear(k.resting)
	case k.chance(0.02) && k.move(Repair):
	case k.chance(0.05):
		k.network.partition(k.Lossy)
	case k.chance(0.8) && (k.chance(0.5) && k.expireAny() || k.advance()):
	default:
		for range 1 + idle/4 {
			k.network.release(p)
		}
		k.resting[p] = false
	}
}

func (k *walk) expireAny() bool {
	return len(k.clock.timers) > 0 && k.try(oneOf(k.random, k.clock.timers...).Step)
}

// advance moves the clock to the next deadline. It returns false if time changes nothing.
func (k *walk) advance() bool {
	c := &k.clock
	next, running := c.earliest()
	if !running || c.tick <= next.deadline {
		before := c.now
		c.now = max(c.now, c.tick)
		if k.move(Clock) {
			c.tick = c.now + k.Period.Seconds()
			return true
		}
		c.now = before
	}
	c.now = max(c.now, next.deadline)
	return running && k.try(next.Step)
}

// stabilize is the second phase.
func (k *walk) stabilize() {
	k.timely = true
	clear(k.resting)
	k.network.partition(k.Lossy)
	for p := range k.upgraded {
		k.upgrade(p)
	}
	goal, deadline := k.Goal(k.machine.Processes()), k.clock.now+timeoutsMax*k.Period.Seconds()
	for busy, expiries := 0, 0; k.running(); {
		if k.outcome = goal(); k.outcome != Pending {
			return
		}
		if busy++; busy < busyMax && k.work() || k.move(Repair) {
			continue
		}
		switch expiries++; {
		case expiries > expiriesMax, expiries > timeoutsMax*len(k.resting) && (k.clock.now > deadline || busy >= busyMax):
			if k.RareLeaders {
				k.outcome = waiting
				return
			}
			k.broken = fmt.Errorf("%w, but %d timeouts bring no decision", ErrStuck, expiries-1)
		case !k.advance() && busy < busyMax:
			k.broken = fmt.Errorf("deadlock: %w, but no rule can fire and no timer is running", ErrStuck)
		}
		busy = 0
	}
}
