package service

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/catalog/builtin"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/sim/simdisk"
)

// foundingTimeouts is how many timeouts a cluster gets to serve, once all of its founders run.
const foundingTimeouts = 60

// foundingPlan is what TestHonestFoundings draws for one seed.
type foundingPlan struct {
	protocol catalog.Entry
	foundingSettings
}

type foundingSettings struct {
	timeout      time.Duration // the lowest
	latency      time.Duration
	clientDelay  time.Duration
	durable      bool
	restored     bool
	lastIsAbsent bool // it never runs, and is removed
	founders     []founderPlan
}

type founderPlan struct {
	delay          time.Duration
	kills          []founderKill
	order          []int // of its Peers
	hasFormerStore bool  // its key has run before, and the generation file was deleted for this founding
	dead           []int // the founders for which it has an address that nobody answers

	timeout, syncTime, keyRetention time.Duration
	version                         uint64
	commandBytes, snapshotEvery     int
	uplink                          int // in bytes per second; 0 is unlimited
}

type founderKill struct {
	after, down time.Duration
	orderly     bool
	losesFile   bool // its generation file is deleted while it is down
}

func oneOf[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

// upToOneOf returns a positive time below one of some limits, so that short times are as likely as long ones.
func upToOneOf(r *rand.Rand, limits ...time.Duration) time.Duration {
	return 1 + time.Duration(r.Int64N(int64(oneOf(r, limits...))))
}

func drawFounding(seed uint64) (p foundingPlan) {
	r := rand.New(rand.NewPCG(seed, 0))
	final := slices.DeleteFunc(builtin.Catalog(), func(e catalog.Entry) bool { return e.Protocol == nil || e.Traits.Forks })
	p.protocol = final[r.IntN(len(final))]
	p.timeout = oneOf(r, 100*time.Millisecond, 300*time.Millisecond, time.Second, 4*time.Second)
	p.latency = upToOneOf(r, time.Millisecond, p.timeout/20)
	p.clientDelay = upToOneOf(r, p.timeout, 20*p.timeout)
	p.durable, p.restored = r.IntN(4) == 0, r.IntN(5) == 0
	size := oneOf(r, 1, 2, 3, 3, 4, 4, 5, 7)
	p.lastIsAbsent = p.protocol.Tolerates(size) > 0 && r.IntN(5) == 0
	for range size {
		p.founders = append(p.founders, drawFounder(r, size, p.timeout))
	}
	for i := range size {
		for j := range i {
			if r.IntN(6) == 0 { // one of the two still has the other's address
				pair := oneOf(r, [2]int{i, j}, [2]int{j, i})
				p.founders[pair[0]].dead = append(p.founders[pair[0]].dead, pair[1])
			}
		}
	}
	for i := range p.founders {
		p.founders[i].drawSurroundings(r, p.timeout)
	}
	return p
}

// drawSurroundings draws the founder's link, and the fate of its generation file.
func (f *founderPlan) drawSurroundings(r *rand.Rand, timeout time.Duration) {
	bytesPerTimeout := oneOf(r, 0, 0, 32<<10, 256<<10)
	f.uplink = int(float64(bytesPerTimeout) / timeout.Seconds())
	f.hasFormerStore = r.IntN(4) == 0
	for i := range f.kills {
		f.kills[i].losesFile = r.IntN(2) == 0
	}
}

func drawFounder(r *rand.Rand, size int, timeout time.Duration) founderPlan {
	f := founderPlan{
		delay: upToOneOf(r, timeout/10, 3*timeout, 30*timeout), order: r.Perm(size),
		timeout: oneOf(r, 1, 1, 2, time.Duration(3)) * timeout, syncTime: upToOneOf(r, time.Millisecond, timeout/20),
		keyRetention: oneOf(r, 0, time.Second, time.Hour), version: oneOf[uint64](r, 1, 1, 2),
		commandBytes: oneOf(r, 0, 1<<10, 4<<20), snapshotEvery: oneOf(r, 2, 8, 1000),
	}
	for range oneOf(r, 0, 0, 1, 2) {
		after := upToOneOf(r, 5*f.syncTime, 3*timeout, 30*timeout) // the first limit is within Open
		f.kills = append(f.kills, founderKill{after: after, down: upToOneOf(r, timeout/10, 10*timeout), orderly: r.IntN(3) == 0})
	}
	return f
}

// lastStart returns the time after which no founder is killed or started.
func (p foundingPlan) lastStart() (last time.Duration) {
	for _, f := range p.founders {
		at := f.delay
		for _, k := range f.kills {
			at += k.after + k.down
		}
		last = max(last, at)
	}
	return last
}

// duration returns the time in which all writes must be answered.
func (p foundingPlan) duration() time.Duration {
	return p.clientDelay + p.lastStart() + foundingTimeouts*p.timeout
}

func (f founderPlan) configure(m *testMember, founders []*testMember) {
	m.uplink = f.uplink
	c := &m.config
	for _, i := range f.order {
		address := string(founders[i].id)
		if slices.Contains(f.dead, i) {
			address += "@nowhere"
		}
		c.Peers = append(c.Peers, address)
	}
	c.Timeout, c.KeyRetention, c.Version, c.CommandBytes = f.timeout, f.keyRetention, f.version, f.commandBytes
	tune := c.Tune
	c.Tune = func(h *host.Config) {
		tune(h)
		h.SnapshotEvery, h.Keep, h.Log.SnapshotEvery = f.snapshotEvery, f.snapshotEvery, f.snapshotEvery
	}
	for i := range m.disks {
		m.disks[i] = simdisk.New(simdisk.Config{SyncTime: f.syncTime})
	}
}
