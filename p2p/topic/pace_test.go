package topic_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/p2p/topic"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// loop publishes new notes without a pause, and returns how long that takes.
func (w *world) loop(m *member, count, bytes int) time.Duration {
	w.sleep(time.Second) // until the sessions run
	began, first := env.Now(w.ctx), len(m.handled)
	for n := range count {
		w.NoError(m.Publish(w.ctx, note{m.name, first + n, make([]byte, bytes)}))
	}
	return env.Since(w.ctx, began)
}

// missed returns the sum of a member's events for missed messages, which must match its metric.
func (w *world) missed(m *member) (sum int) {
	for _, f := range m.failures {
		if missed, ok := errors.AsType[*topic.MissedError](f.Err); ok {
			sum += int(missed.Messages)
		}
	}
	w.EqualValues(sum, stm.Peek(w.ctx, m.Stats).Missed)
	return sum
}

func TestAStuckPeerHoldsUpAPublisherOnlyOnce(t *testing.T) {
	simulate(t, func(w *world) {
		a := w.member("0", memberPlan{})
		w.Zero(w.loop(a, 2000, 300), "without peers")
		w.member("stuck", memberPlan{Dial: []int{0}, Work: time.Hour})
		w.Equal(time.Second, w.loop(a, 2000, 300), "with a stuck peer")
		w.Zero(w.loop(a, 2000, 300), "with a peer that is still stuck")
		healthy := w.member("healthy", memberPlan{Dial: []int{0}})
		w.Less(w.loop(a, 2000, 300), 200*time.Millisecond, "with a stuck and a healthy peer")
		w.sleep(time.Second)
		w.Len(healthy.handled, 1024+2000)
	})
}

// The peer makes progress every half second, but is 40 messages behind when it connects.
func TestAPeerThatCrawlsHoldsUpACallForTenSeconds(t *testing.T) {
	simulateOn(t, 1, simnet.Config{BytesPerSecond: 512 << 10}, func(w *world) {
		a := w.member("0", memberPlan{})
		w.loop(a, 40, 256<<10)
		w.member("slow", memberPlan{Dial: []int{0}})
		w.Equal(10*time.Second, w.loop(a, 1, 0))
	})
}

// The echoes are all known, so they would fall behind if the publisher rested after each window of them.
func TestPublishersThatWaitTogetherLoseNothing(t *testing.T) {
	const tasks, each = 50, 400
	simulate(t, func(w *world) {
		a, b := w.member("0", memberPlan{}), w.member("b", memberPlan{Dial: []int{0}})
		w.sleep(time.Second)
		w.NoError(registry.Run(w.ctx, func(_ context.Context, s *registry.Scope) error {
			for i := range tasks {
				s.Go("publish", func(ctx context.Context) error { return plan{Burst: 1 << 20}.publishAt(ctx, a, i*each, (i+1)*each) })
			}
			return nil
		}))
		w.awaitRest(a, b)
		w.Equal(tasks*each, len(b.handled))
		w.Zero(w.missed(a))
		w.Zero(w.missed(b), "the echoes keep up too")
	})
}

// The first messages come so seldom that Take never waits, which must not make the peer ask for many.
func TestALoopWaitsForASolePeerThatWorksSteadily(t *testing.T) {
	const early, count = 50, 11_000
	for _, work := range []time.Duration{1500 * time.Microsecond, 100 * time.Millisecond} {
		simulateOn(t, 1, simnet.Config{Latency: 200 * time.Millisecond}, func(w *world) {
			a, slow := w.member("0", memberPlan{}), w.member("slow", memberPlan{Dial: []int{0}, Work: work})
			for range early {
				w.loop(a, 1, 50)
			}
			w.loop(a, count, 1000)
			w.awaitRest(a, slow)
			w.Equal(early+count, len(slow.handled), "at %v for each message", work)
			w.Zero(w.missed(a))
		})
	}
}

// The peer has asked for full windows by the time that its queue is full.
func TestALoopWaitsForASolePeerThatSlowsDown(t *testing.T) {
	const count = 12_000
	simulate(t, func(w *world) {
		a, slow := w.member("0", memberPlan{}), w.member("slow", memberPlan{Dial: []int{0}, Work: 100 * time.Millisecond, Queue: 1000})
		w.loop(a, count, 50)
		w.awaitRest(a, slow)
		w.Equal(count, len(slow.handled))
	})
}

func TestAFastPeerGetsTwoFullWindowsInEachRoundTrip(t *testing.T) {
	const roundTrip, count = 200 * time.Millisecond, 3 * 2048
	simulateOn(t, 1, simnet.Config{Latency: roundTrip / 2}, func(w *world) {
		a := w.member("0", memberPlan{})
		w.member("quick", memberPlan{Dial: []int{0}})
		w.sleep(time.Second)
		w.LessOrEqual(w.loop(a, count, 0), 6*roundTrip, "in a new session")
		w.LessOrEqual(w.loop(a, count, 0), 3*roundTrip, "after a pause")
	})
}

func TestAPeerThatLeavesIsNotCalledSlow(t *testing.T) {
	simulate(t, func(w *world) {
		a := w.member("0", memberPlan{Keep: 4})
		w.NoError(registry.Run(w.ctx, func(_ context.Context, s *registry.Scope) error {
			defer s.Stop()
			brief := *w
			brief.scope = s
			brief.member("leaves", memberPlan{Dial: []int{0}, Work: time.Hour})
			w.loop(a, 100, 0)
			return nil
		}))
		w.sleep(time.Minute)
		w.Positive(w.missed(a))
		w.ErrorContains(a.failures[0].Err, "since its session ended before they were sent")
	})
}

func TestASlowPeersMissedMessagesAreCounted(t *testing.T) {
	const count = 12_000
	simulate(t, func(w *world) {
		a, slow := w.member("0", memberPlan{}), w.member("slow", memberPlan{Dial: []int{0}, Work: 5 * time.Millisecond})
		quick := w.member("quick", memberPlan{Dial: []int{0}})
		w.loop(a, count, 0)
		w.awaitRest(a, quick, slow)
		w.ErrorContains(a.failures[0].Err, "more than 8192 messages or 16 MiB behind")
		w.Positive(w.missed(a))
		w.Equal(count, len(slow.handled)+w.missed(a))
	})
}

// The slow node would relay its first messages long after both others have forgotten them.
func TestAPeerThatIsFurtherBehindThanAllRememberRepeatsNothing(t *testing.T) {
	long.SkipUnlessWide(t)
	const count = 80_000
	simulate(t, func(w *world) {
		a, quick := w.member("0", memberPlan{}), w.member("1", memberPlan{Dial: []int{0}})
		slow := w.member("slow", memberPlan{Dial: []int{0, 1}, Work: 20 * time.Millisecond})
		w.loop(a, count, 0)
		w.awaitRest(a, quick, slow)
		w.Equal(count, len(quick.handled))
		w.True(slow.handled[noteID{"0", count - 1}], "the slow node has the newest message")
		w.Empty(w.violations)
	})
}
