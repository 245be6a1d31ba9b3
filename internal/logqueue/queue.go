package logqueue

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"runtime/pprof"
	"sync"
	"time"

	"github.com/synodkit/synod/env"
)

const (
	// lineWait is how long writes wait for their lines before the reader counts as behind. They regain it
	// within restTime, so a reader that is slow at every line costs them only a tenth of their time.
	lineWait = 100 * time.Millisecond
	restTime = time.Second

	// A line that is out within freeWait costs none of lineWait. Otherwise a burst would use that up even
	// with the quickest reader, and a log.Fatal after it would be lost.
	freeWait = 200 * time.Microsecond

	// A queue of queueBytesMax waits up to roomWait for the reader to take roomBytes.
	queueBytesMax = 4 << 20
	roomBytes     = 128 << 10
	roomWait      = time.Second

	// batchBytesMax is the most that a pipe of Linux takes without mixing in the lines of other writers.
	batchBytesMax = 4096
)

// pace says how a reader has done since its queue was last empty.
type pace int

const (
	keepingUp pace = iota // a write waits for its line
	behind                // a write waits only for room
	blocked               // a write never waits, and displaces the oldest lines
)

// queue is a writer that waits for its output only for a limited time. It never splits a write.
type queue struct {
	out io.Writer

	mu       sync.Mutex
	waiting  [][]byte // writes, oldest first
	size     int      // of waiting, in bytes
	accepted uint64   // counts the writes
	settled  uint64   // counts those that are out or dropped, as of the latest batch
	pace     pace
	rested   time.Time     // when writes have regained all of lineWait
	progress chan struct{} // closed when a batch is out; nil if nobody waits for that
	err      error         // of the latest batch

	dropped    uint64 // lines
	unreported uint64 // those of them that the output has not been told of
}

func (q *queue) Write(p []byte) (int, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	// A burst can fill the queue during a short pause of a reader that then catches up.
	if q.size >= queueBytesMax && q.pace != blocked && !q.awaitFor(roomWait, q.hasRoom) {
		q.pace = blocked
	}
	if q.isEmpty() {
		go q.drain() // it waits for the lock
	}
	q.waiting = append(q.waiting, bytes.Clone(p))
	q.size += len(p)
	q.accepted++
	switch q.pace {
	case keepingUp:
		if !q.awaitLine() {
			q.pace = max(q.pace, behind) // another write may have found it blocked meanwhile
		}
	case blocked:
		q.dropBeyond(queueBytesMax)
	}
	if q.err != nil {
		return 0, q.err
	}
	return len(p), nil
}

// drain writes to the output until the queue is empty.
func (q *queue) drain() {
	// The command up counts a goroutine that has inherited its label as a leak of its nodes.
	pprof.SetGoroutineLabels(context.Background())
	q.mu.Lock()
	defer q.mu.Unlock()
	for !q.isEmpty() {
		q.writeBatch()
		q.settled = q.accepted - uint64(len(q.waiting))
		if q.progress != nil {
			close(q.progress)
			q.progress = nil
		}
	}
	q.pace = keepingUp
}

// The caller of each method below holds the lock. Those that wait release it meanwhile.

// writeBatch writes the oldest lines, after the number of those that are missing before them.
func (q *queue) writeBatch() {
	batch := q.pop()
	lines := countLines(batch)
	missing := q.unreported
	q.unreported = 0
	if missing > 0 {
		batch = append(notice(missing, batch), batch...)
	}
	for len(q.waiting) > 0 && len(batch)+len(q.waiting[0]) <= batchBytesMax {
		next := q.pop()
		lines += countLines(next)
		batch = append(batch, next...)
	}
	q.mu.Unlock()
	_, err := q.out.Write(batch)
	q.mu.Lock()
	q.err = err
	if err != nil {
		q.dropped += lines
		q.unreported += missing + lines
	}
}

// dropBeyond drops the oldest writes until the rest fit into limit. It always keeps the newest, which may be
// the error that ends the process.
func (q *queue) dropBeyond(limit int) {
	for q.size > limit && len(q.waiting) > 1 {
		lines := countLines(q.pop())
		q.dropped += lines
		q.unreported += lines
	}
}

func (q *queue) pop() []byte {
	oldest := q.waiting[0]
	q.waiting[0] = nil // the array would keep it alive
	q.waiting = q.waiting[1:]
	q.size -= len(oldest)
	return oldest
}

func (q *queue) isEmpty() bool { return q.settled == q.accepted }

func (q *queue) hasRoom() bool { return q.size <= queueBytesMax-roomBytes }

// caughtUp returns the condition that all writes so far are out or dropped.
func (q *queue) caughtUp() func() bool {
	last := q.accepted
	return func() bool { return q.settled >= last }
}

// awaitLine reports whether the newest write is out within what is left of lineWait.
func (q *queue) awaitLine() bool {
	const restPerWait = restTime / lineWait
	ctx := context.Background()
	began := env.Now(ctx)
	used := max(q.rested.Sub(began), 0) / restPerWait
	out := q.awaitFor(lineWait-used, q.caughtUp())
	now := env.Now(ctx)
	if out && now.Sub(began) <= freeWait {
		return true
	}
	// Other writes may have waited meanwhile. Together they can use up no more than lineWait.
	rest := max(q.rested.Sub(began), 0) + now.Sub(began)*restPerWait
	q.rested = began.Add(min(rest, now.Sub(began)+restTime))
	return out
}

// awaitFor reports whether a condition comes to hold within limit.
func (q *queue) awaitFor(limit time.Duration, holds func() bool) bool {
	ctx, cancel := env.WithTimeout(context.Background(), limit)
	defer cancel()
	return q.await(ctx, holds)
}

// await reports whether a condition comes to hold before ctx ends.
func (q *queue) await(ctx context.Context, holds func() bool) bool {
	for !holds() && ctx.Err() == nil {
		if q.progress == nil {
			q.progress = make(chan struct{})
		}
		progress := q.progress
		q.mu.Unlock()
		select {
		case <-progress:
		case <-ctx.Done():
		}
		q.mu.Lock()
	}
	return holds()
}

func countLines(text []byte) uint64 { return uint64(bytes.Count(text, []byte("\n"))) }

// notice returns the line that stands for missing ones. It is JSON if the next line is, for a reader that parses each.
func notice(missing uint64, next []byte) []byte {
	const text = "lines were dropped here, because the output was blocked or had failed"
	if bytes.HasPrefix(next, []byte("{")) {
		return fmt.Appendf(nil, `{"level":"warn","msg":%q,"dropped":%d}`+"\n", text, missing)
	}
	return fmt.Appendf(nil, "warning: %d %s\n", missing, text)
}
