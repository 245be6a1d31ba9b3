package services

import (
	"bytes"
	"crypto/sha256"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
)

// options are what a seed draws for a whole run. A zero stands for the product's default.
type options struct {
	Timeout, Latency, Sync  time.Duration
	Loss                    float64
	Uplink                  int // bytes per second
	Padding                 int // the most that the campaign adds to an ordinary command
	Canonical, OldRules     bool
	SecondDisk              bool // for a Durable machine
	Reserve                 int
	DefaultReserve          bool // the reserve follows from the size of the disk
	CommandBytes            int
	SnapshotEvery, Keep     int // Keep is also Log.Trailing
	Heartbeat, Lease        time.Duration
	MessageBytes            int
	FlightBytes, CatchUpMax int
	Parameters              string // the protocol's own
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func oneIn(r *rand.Rand, n int) bool { return r.IntN(n) == 0 }

func (w *world) drawOptions(r *rand.Rand, canonical bool) options {
	largest := 0
	for range 100 {
		largest = max(largest, fingerprint(w.clients.command(r, w.releases[len(w.releases)-1].version)).Bytes)
	}
	t := pick(r, 200*time.Millisecond, 500*time.Millisecond, time.Second, time.Second, 3*time.Second)
	o := options{
		Timeout: t, Latency: t / pick[time.Duration](r, 500, 100, 25), Sync: t / pick[time.Duration](r, 1000, 200, 50),
		Loss: pick(r, 0, 0, 0.005), Padding: pick(r, 0, 200, 4000),
		Canonical: canonical && oneIn(r, 2), OldRules: w.traits.Version > 0 && oneIn(r, 3), SecondDisk: oneIn(r, 2),
		Reserve: max(256<<10, 32*largest) * pick(r, 1, 2), DefaultReserve: oneIn(r, 2), CommandBytes: pick(r, 0, 4<<20),
		SnapshotEvery: pick(r, 0, 4, 4, 8, 16),
	}
	o.Uplink = pick(r, 0, 0, int(float64(16*o.Reserve)/t.Seconds()))
	o.Keep = o.SnapshotEvery * pick(r, 1, 1, 3)
	if w.traits.Log {
		o.Keep = pick(r, o.Keep, 1)
		o.Heartbeat, o.Lease = pick(r, 0, t/5, t/4), pick(r, 0, 0, t/2)
		o.MessageBytes, o.FlightBytes, o.CatchUpMax = pick(r, 0, 4<<10), pick(r, 0, 32<<10), pick(r, 0, 1<<20)
	}
	return o
}

// drawVoters returns the size of a new cluster.
func (w *world) drawVoters(r *rand.Rand) int {
	if w.traits.Byzantine {
		return pick(r, 4, 4, 4, 4, 4, 4, 4, 4, 4, 5, 5, 7)
	}
	return pick(r, 1, 2, 3, 3, 3, 3, 3, 4, 5, 5)
}

// tune is service.Config.Tune.
func (o options) tune(c *host.Config) {
	c.SnapshotEvery, c.Keep = o.SnapshotEvery, o.Keep
	l := &c.Log
	l.SnapshotEvery, l.Trailing, l.Heartbeat, l.Lease = o.SnapshotEvery, o.Keep, o.Heartbeat, o.Lease
	l.MessageBytes, l.FlightBytes, l.CatchUpBytes = o.MessageBytes, o.FlightBytes, o.CatchUpMax
	self := c.Self
	if c.Sign != nil { // signatures would take most of the time
		c.Sign, c.Verify = func(content []byte) []byte { return hashSignature(self, content) }, verifyHashes
	}
}

func hashSignature(author consensus.ID, content []byte) []byte {
	sum := sha256.Sum256(append([]byte(author), content...))
	return slices.Concat(sum[:], sum[:])
}

func verifyHashes(claims []consensus.Claim) (bad []int) {
	for i, c := range claims {
		if !bytes.Equal(c.Signature, hashSignature(c.Author, c.Content)) {
			bad = append(bad, i)
		}
	}
	return bad
}
