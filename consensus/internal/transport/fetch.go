package transport

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

const (
	jobGrace   = 300 * time.Millisecond
	rttMax     = 500 * time.Millisecond // that a peer is given credit for
	suspectFor = 10 * time.Second       // after it was late, or lacked what it had announced

	// publicPerKiBMax bounds the estimate for public peers, most of which may be slow on purpose.
	publicPerKiBMax = 8 * time.Millisecond
)

// fetchJobs gives jobs to the fetch sessions, and judges peers by how they answer.
type fetchJobs struct {
	clock   *turnClock
	effects *turnEffects
	peers   *peerSet

	trustedSpeed, publicSpeed speed
}

// fetcher is a fetch session that we have opened. It runs one job at a time.
type fetcher struct {
	link *link
	next *stm.Var[*job]

	// These belong to the gossip task.
	job          *job
	standing     standing // as of the last call of tiers
	delivered    bool     // something valid, since it last became suspect
	suspectUntil time.Time
	restUntil    time.Time // before which it is not asked for decisions again
	asOrigin     speed     // of its own payloads, which it sends to all its neighbours at once
}

// job is one request. An overdue job goes on, but its items are also asked of another peer.
type job struct {
	query
	target     *payload // nil for decisions
	manifest   *manifest
	draft      *draft   // whose gaps it asks for
	standing   standing // of the peer when it was asked
	itemBytes  int      // limit of one item
	repeated   bool     // it stands in for an overdue job, and is given more time
	announced  bool     // the peer has claimed to have the items
	fromOrigin bool     // the peer is the payload's origin

	// These belong to the gossip task.
	started         time.Time
	received, bytes int
	overdue         bool
	verified        bool // its last item has proved to be right
}

// speed estimates how fast peers deliver. It is a median, so a few slow peers cannot lower it.
type speed struct {
	samples []time.Duration // per KiB, oldest first
	median  time.Duration
	slowest time.Duration // if set, the limit of median
}

func (s *speed) add(size int, took time.Duration) {
	const samplesMax = 15
	if size >= partBytesMin {
		s.samples = append(s.samples[max(0, len(s.samples)+1-samplesMax):], max(took, 0)/time.Duration(size>>10))
		s.median = slices.Sorted(slices.Values(s.samples))[(len(s.samples)-1)/2]
		if s.slowest > 0 {
			s.median = min(s.median, s.slowest)
		}
	}
}

// within returns how many items of a size are expected in d, or 0 without samples.
func (s *speed) within(d time.Duration, itemBytes int) int {
	if len(s.samples) == 0 {
		return 0
	}
	return int(d / max(s.median, time.Microsecond) / time.Duration(max(itemBytes>>10, 1)))
}

// allowance returns the time within which so many bytes are expected.
func (s *speed) allowance(size int) time.Duration {
	perKiB := max(s.median, 50*time.Microsecond)
	if len(s.samples) == 0 {
		perKiB = 2 * time.Millisecond
	}
	return 4 * perKiB * time.Duration(size>>10)
}

func (fj *fetchJobs) suspect(f *fetcher) bool {
	return fj.clock.now.Before(f.suspectUntil) || f.job != nil && f.job.overdue
}

func (fj *fetchJobs) assign(f *fetcher, j *job) {
	f.job, j.started = j, fj.clock.now
	j.standing = f.standing
	j.announced = j.tag != tagWhole || fj.peers.find(f.link.conn.Peer).offer(j.payload).complete
	fj.clock.reached(fj.due(f))
	fj.effects.add(func(tx *stm.Tx) { f.next.Set(tx, j) })
}

// due returns when the next chunk of a fetcher's job is late.
func (fj *fetchJobs) due(f *fetcher) time.Time {
	j := f.job
	d := jobGrace + 2*min(f.link.rtt, rttMax) + fj.speedOf(j.standing).allowance(j.bytes+min(j.itemBytes, chunkBytes))
	if j.repeated && j.standing != standingUntried {
		d *= 4
	}
	return j.started.Add(d)
}

func (fj *fetchJobs) expireJobs() {
	for _, p := range fj.peers.all {
		if f := p.fetcher; f != nil && f.job != nil && !f.job.overdue && fj.clock.reached(fj.due(f)) {
			f.job.overdue = true
		}
	}
}

// fetch runs the jobs that the gossip task assigns to a session.
func (g *gossip) fetch(ctx context.Context, l *link) error {
	f := &fetcher{link: l, next: stm.NewVar[*job](nil).Label("transport.job")}
	return attach(ctx, g, l, func(p *peer) **fetcher { return &p.fetcher }, f, func() error {
		for {
			j, err := p2p.Wait(ctx, l.Session, func(tx *stm.Tx) *job {
				j := f.next.Get(tx)
				tx.Check(j != nil)
				f.next.Set(tx, nil)
				return j
			})
			if err == nil {
				err = g.runJob(ctx, f, j)
			}
			if err != nil {
				return err
			}
		}
	})
}

func (g *gossip) runJob(ctx context.Context, f *fetcher, j *job) error {
	if err := f.link.Send(&msgRequest{opaque{j.encode()}}); err != nil {
		return err
	}
	onChunk := func() error { return g.events.post(ctx, func(context.Context) { j.bytes += chunkBytes }) }
	for n, total := 0, 0; ; n++ {
		item, err := f.link.read(j.itemBytes, onChunk)
		if err != nil {
			return err
		}
		if item == nil {
			return g.events.post(ctx, func(context.Context) { g.jobs.jobEnded(f, j) })
		}
		if err := j.check(n, total, item); err != nil {
			return f.link.Invalid(err)
		}
		total += len(item)
		size := total
		if err := g.events.post(ctx, func(ctx context.Context) { j.bytes = size; g.itemArrived(ctx, f, j, item) }); err != nil {
			return err
		}
	}
}

// check judges item n of an answer, which has had so many bytes before it.
func (j *job) check(n, before int, item []byte) error {
	switch {
	case n >= j.items():
		return fmt.Errorf("transport: more than the %d items asked for", j.items())
	case j.tag == tagParts && !j.manifest.matches(int(j.parts[n]), item):
		return fmt.Errorf("transport: part %d of payload %.16s does not match its manifest", j.parts[n], j.payload)
	case j.tag == tagWhole && chain.HashOf(item) != j.payload:
		return fmt.Errorf("transport: payload %.16s does not match its hash", j.payload)
	case j.tag == tagDecisions && before >= rangeBytes:
		return fmt.Errorf("transport: a decision after %d bytes of an answer, limit is %d", before, rangeBytes)
	}
	return nil
}

// itemArrived passes a checked item to the component that has asked for it.
func (g *gossip) itemArrived(ctx context.Context, f *fetcher, j *job, item []byte) {
	j.verified = j.tag == tagParts || j.tag == tagWhole
	if j.tag == tagDecisions {
		g.catchUp.addDecision(&fetchedDecision{height: j.from + uint64(j.received), raw: item, from: f})
	} else {
		g.payloadFetcher.addItem(ctx, f, j, item)
	}
	j.received++
}

func (fj *fetchJobs) jobEnded(f *fetcher, j *job) {
	f.job = nil
	took := fj.clock.now.Sub(j.started) - min(f.link.rtt, rttMax)
	fj.speedOf(j.standing).add(j.bytes, took)
	if j.fromOrigin {
		f.asOrigin.add(j.bytes, took)
	}
	short := j.announced && j.received < j.items() && (j.tag != tagDecisions || j.bytes < rangeBytes)
	if short || j.overdue {
		f.suspectUntil = fj.clock.now.Add(suspectFor)
		f.delivered = false
	} else if j.verified {
		f.delivered = true
	}
	if !short {
		return
	}
	if j.tag == tagDecisions {
		f.restUntil = fj.clock.now.Add(repairMin)
	} else if p := fj.peers.find(f.link.conn.Peer); p != nil && p.source != nil {
		p.source.forget(j.payload)
	}
}

// decisionVerified notes whether the replica has accepted a decision that f has brought.
func (fj *fetchJobs) decisionVerified(f *fetcher, accepted bool) {
	f.delivered = accepted && !fj.suspect(f)
	if !accepted {
		f.suspectUntil, f.restUntil = fj.clock.now.Add(suspectFor), fj.clock.now.Add(repairMin)
	}
}

func (g *gossip) serveFetch(ctx context.Context, l *link) error {
	return l.answer(func(raw []byte) error {
		q, err := decodeQuery(raw)
		if err != nil {
			return l.Invalid(err)
		}
		for n, size := 0, 0; n < q.items() && (q.tag != tagDecisions || size < rangeBytes); n++ {
			item, err := g.item(ctx, q, n)
			if item == nil || err != nil {
				return err
			}
			if err := l.write(item); err != nil {
				return err
			}
			size += len(item)
		}
		return nil
	})
}

// item returns item n of a query, or nil.
func (g *gossip) item(ctx context.Context, q query, n int) ([]byte, error) {
	if q.tag == tagDecisions {
		return g.config.Gossip.Decision(ctx, q.from+uint64(n))
	}
	served, _ := g.payloads.served.Load(ctx).Get(q.payload)
	switch {
	case q.tag != tagWhole:
		return served.item(q, n), nil
	case served.whole != nil:
		return served.whole, nil
	}
	return stm.Query(ctx, func(tx *stm.Tx) []byte {
		data, ok := g.config.Gossip.Payload(tx, q.payload)
		if ok && data == nil {
			return []byte{}
		}
		return data
	})
}

// item returns item n of a query that refers to a manifest, or nil.
func (s servedParts) item(q query, n int) []byte {
	switch {
	case s.root != q.root:
		return nil
	case q.tag == tagRecipe && s.recipe != nil:
		return s.recipe.record
	case q.tag == tagRecipe || int(q.parts[n]) >= len(s.parts) || s.parts[q.parts[n]] == nil:
		return nil
	case q.tag == tagCells:
		return bytes.Join(q.cells[n].of(s.parts[q.parts[n]]), nil)
	}
	return s.parts[q.parts[n]]
}
