package logqueue

import (
	"context"
	"io"
	"log"
	"os"
	"sync"
	"time"

	"github.com/synodkit/synod/env"
)

// Flush waits flushWait for all lines, and then tailWait for the last tailBytes. The sum is well below the
// ten seconds after which Docker kills a container.
const (
	flushWait = 3 * time.Second
	tailWait  = 2 * time.Second
	tailBytes = 4 << 10
)

// queues holds the *queue of each output.
var queues sync.Map

// For gives a file a queue unless it has one, and returns that. If the standard log writes to the file, it
// gets the queue too. For returns any other writer as it is, since its owner may not expect a late write.
func For(out io.Writer) io.Writer {
	if pipe, ok := out.(pipeWriter); ok {
		return pipeWriter{For(pipe.out), pipe.closed}
	}
	file, ok := out.(*os.File)
	if !ok {
		return out
	}
	q := ForSink(file)
	if log.Writer() == out { // net/http and the default of log/slog write there
		log.SetOutput(q)
	}
	return q
}

// ForSink is like [For] for any comparable writer that stays usable as long as the process.
func ForSink(out io.Writer) io.Writer {
	q, _ := queues.LoadOrStore(out, &queue{out: out})
	return q.(*queue)
}

// Via returns the queue of a file, or out itself if it has none. A line that is written there follows all
// earlier ones.
func Via(out io.Writer) io.Writer {
	if pipe, ok := out.(pipeWriter); ok {
		return pipeWriter{Via(pipe.out), pipe.closed}
	}
	if file, ok := out.(*os.File); ok { // another writer may not be comparable
		if q, ok := queues.Load(file); ok {
			return q.(*queue)
		}
	}
	return out
}

// Await waits until the lines that a file's queue holds now are out, or ctx ends. It returns the error of
// the file's latest write, which the writer of a queued line has not seen.
func Await(ctx context.Context, out io.Writer) error {
	if pipe, ok := out.(pipeWriter); ok {
		out = pipe.out
	}
	q, ok := Via(out).(*queue)
	if !ok {
		return nil
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.await(ctx, q.caughtUp())
	return q.err
}

// ReleaseLog gives the standard log its own output back. A program that goes on after a command would
// otherwise lose the line of a log.Fatal, which flushes no queue.
func ReleaseLog() {
	if q, ok := log.Writer().(*queue); ok {
		log.SetOutput(q.out)
	}
}

// Flush waits until all queues are empty, but at most five seconds. After three it drops all but their last
// lines, so that a slow reader still learns why the process ends.
func Flush() {
	awaitAll(flushWait)
	each(func(q *queue) { q.dropBeyond(tailBytes) })
	awaitAll(tailWait)
}

func awaitAll(limit time.Duration) {
	ctx, cancel := env.WithTimeout(context.Background(), limit)
	defer cancel()
	each(func(q *queue) { q.await(ctx, q.isEmpty) })
}

// each calls f with each queue, under its lock.
func each(f func(*queue)) {
	for _, value := range queues.Range {
		q := value.(*queue)
		q.mu.Lock()
		f(q)
		q.mu.Unlock()
	}
}

// Figures are the metrics of all queues.
type Figures struct {
	Dropped uint64 `metric:"log_dropped_lines_total" help:"Lines that the process has dropped, because its output was blocked or had failed."`
}

// Stats returns the current figures for promsink.Poll. It never fails.
func Stats() (Figures, error) {
	var f Figures
	each(func(q *queue) { f.Dropped += q.dropped })
	return f, nil
}
