package logqueue

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/gologshim"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// reader is an output that takes nothing until a time, and then each write after a pause.
type reader struct {
	from  time.Time
	pause time.Duration

	mu   sync.Mutex
	text bytes.Buffer
	err  error
}

func (r *reader) Write(p []byte) (int, error) {
	_ = env.Sleep(context.Background(), max(r.pause, time.Until(r.from)))
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err != nil {
		return 0, r.err
	}
	return r.text.Write(p)
}

func (r *reader) String() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.text.String()
}

func (r *reader) fail(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.err = err
}

// withReader runs f in virtual time, with the queue of a reader that is away at first.
func withReader(t *testing.T, away, pause time.Duration, f func(t *testing.T, r *reader, q *queue)) {
	synctest.Test(t, func(t *testing.T) {
		r := &reader{from: time.Now().Add(away), pause: pause}
		q := ForSink(r).(*queue)
		defer queues.Delete(r)
		defer awaitAll(24 * time.Hour)
		f(t, r, q)
	})
}

const lineBytes = 1000

func numbered(i int) string { return fmt.Sprintf("%0*d\n", lineBytes-1, i) }

// burst writes three times what a queue holds, and returns that.
func burst(out io.Writer) (lines []string) {
	for i := range 3 * queueBytesMax / lineBytes {
		lines = append(lines, numbered(i))
		io.WriteString(out, lines[i])
	}
	return lines
}

func droppedLines(t *testing.T) int {
	f, err := Stats()
	require.NoError(t, err)
	return int(f.Dropped)
}

func TestALineIsOutWhenItsWriteReturns(t *testing.T) {
	withReader(t, time.Minute, time.Millisecond, func(t *testing.T, r *reader, q *queue) {
		io.WriteString(q, "while the reader is away\n")
		awaitAll(time.Hour)
		var writers sync.WaitGroup
		for i := range 8 {
			writers.Go(func() {
				io.WriteString(q, numbered(i))
				if !strings.Contains(r.String(), numbered(i)) {
					t.Errorf("line %d is not out", i)
				}
			})
		}
		writers.Wait()
	})
}

// A log.Fatal or a panic flushes no queue.
func TestABurstToAQuickReaderLeavesNoLineWaiting(t *testing.T) {
	const pause = 100 * time.Microsecond
	withReader(t, 0, pause, func(t *testing.T, r *reader, q *queue) {
		const lines = int(2 * lineWait / pause)
		for range lines {
			io.WriteString(q, "line\n")
		}
		require.Equal(t, lines, strings.Count(r.String(), "\n"))
	})
}

func TestABurstLosesNothing(t *testing.T) {
	for _, away := range []time.Duration{0, roomWait / 2} {
		withReader(t, away, 10*time.Millisecond, func(t *testing.T, r *reader, q *queue) {
			want := strings.Join(burst(q), "")
			awaitAll(time.Hour)
			require.Zero(t, droppedLines(t))
			require.True(t, want == r.String(), "the lines differ")
		})
	}
}

func TestABlockedReaderCostsTwoWaitsAndTheOldestLines(t *testing.T) {
	withReader(t, time.Hour, 0, func(t *testing.T, r *reader, q *queue) {
		began := time.Now()
		lines := burst(q)
		require.Equal(t, lineWait+roomWait, time.Since(began))
		dropped := droppedLines(t)
		require.Equal(t, len(lines)-1-queueBytesMax/lineBytes, dropped)
		awaitAll(2 * time.Hour)
		want := lines[0] + string(notice(uint64(dropped), nil)) + strings.Join(lines[1+dropped:], "")
		require.True(t, want == r.String(), "the lines differ")
	})
}

func TestASlowReaderSlowsNoWriterAndGetsTheLastError(t *testing.T) {
	withReader(t, 0, 500*time.Millisecond, func(t *testing.T, r *reader, q *queue) {
		began := time.Now()
		lines := burst(q)
		require.Equal(t, lineWait+roomWait, time.Since(began))
		io.WriteString(q, "the cause\n")
		Flush()
		require.True(t, strings.HasSuffix(r.String(), lines[len(lines)-1]+"the cause\n"))
		notices := strings.Count(r.String(), "warning")
		require.Equal(t, len(lines)+1, strings.Count(r.String(), "\n")-notices+droppedLines(t))
	})
}

func TestAReaderThatIsSlowAtEveryLineCostsATenthOfTheTime(t *testing.T) {
	const lines = 200
	for _, work := range []time.Duration{0, 20 * time.Millisecond, 95 * time.Millisecond} {
		withReader(t, 0, 90*time.Millisecond, func(t *testing.T, r *reader, q *queue) {
			began := time.Now()
			for i := range lines {
				io.WriteString(q, numbered(i))
				_ = env.Sleep(t.Context(), work)
			}
			total := time.Since(began)
			require.LessOrEqual(t, total-lines*work, lineWait+total/10)
			awaitAll(time.Hour)
			require.Equal(t, lines, strings.Count(r.String(), "\n"))

			_ = env.Sleep(t.Context(), restTime)
			io.WriteString(q, "after a rest\n")
			require.True(t, strings.HasSuffix(r.String(), "after a rest\n"))
		})
	}
}

func TestAwaitReportsThatAQueuedLineHasFailed(t *testing.T) {
	reader, file, err := os.Pipe()
	require.NoError(t, err)
	defer file.Close()
	defer queues.Delete(file)
	_, err = For(file).Write(make([]byte, 2<<20)) // more than a pipe holds
	require.NoError(t, err)
	require.NoError(t, reader.Close())
	require.Error(t, Await(t.Context(), file))
}

func TestFlushGivesUpOnAllOutputsAtOnce(t *testing.T) {
	withReader(t, time.Hour, 0, func(t *testing.T, r *reader, q *queue) {
		second := &reader{from: r.from}
		defer queues.Delete(second)
		io.WriteString(q, "one\n")
		io.WriteString(ForSink(second), "two\n")
		began := time.Now()
		Flush()
		require.Equal(t, flushWait+tailWait, time.Since(began))
		awaitAll(2 * time.Hour)
	})
}

func TestFailedLinesAreCountedAndReported(t *testing.T) {
	withReader(t, 0, 0, func(t *testing.T, r *reader, q *queue) {
		full := errors.New("the disk is full")
		r.fail(full)
		for range 2 {
			_, err := io.WriteString(q, "{}\n")
			require.ErrorIs(t, err, full)
		}
		r.fail(nil)
		_, err := io.WriteString(q, "{}\n")
		require.NoError(t, err)
		var first struct{ Dropped int }
		require.NoError(t, json.NewDecoder(strings.NewReader(r.String())).Decode(&first))
		require.Equal(t, 2, first.Dropped)
		require.Equal(t, 2, droppedLines(t))
	})
}

func TestAFileHasOneQueueWhichTheStandardLogShares(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	defer file.Close()
	defer queues.Delete(file)
	defer log.SetOutput(log.Writer())
	log.SetOutput(file)
	require.Same(t, file, Via(file))
	q := For(file)
	require.IsType(t, &queue{}, q)
	require.Same(t, q, Via(file))
	require.Same(t, q, log.Writer())
	ReleaseLog()
	require.Same(t, file, log.Writer())
	buffer := new(bytes.Buffer)
	require.Same(t, buffer, For(buffer))
}

func TestLibp2pKeepsItsLevelsAndFormat(t *testing.T) {
	t.Setenv("GOLOG_LOG_LEVEL", "error,chosen=debug")
	t.Setenv("GOLOG_LOG_FORMAT", "text")
	t.Setenv("GOLOG_LOG_ADD_SOURCE", "0")
	var out strings.Builder
	RedirectLibp2p(&out)
	defer gologshim.SetDefaultHandler(slog.DiscardHandler)
	gologshim.Logger("other").Warn("hidden")
	gologshim.Logger("chosen").Debug("shown", "peer", 7)
	require.Regexp(t, `^ts=\S+ level=debug msg=shown logger=chosen peer=7\n$`, out.String())
}
