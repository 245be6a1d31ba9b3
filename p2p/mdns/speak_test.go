package mdns

import (
	"context"
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
)

// recorded is a line that notes what Run sends, and when.
type recorded struct {
	*played
	mute               error // of say alone
	questions, answers []time.Duration
	told               []string // by the last answer
}

func (r *recorded) say(b []byte) error {
	if r.mute != nil {
		return r.mute
	}
	now := env.ClockOf(r.ctx).Elapsed()
	if asked, addrs := (records{"_s._udp", "other"}).parse(b); asked {
		r.questions = append(r.questions, now)
	} else {
		r.answers, r.told = append(r.answers, now), addrs
	}
	return nil
}

// speaker is Run on two lines.
type speaker struct {
	lines  [2]*recorded
	addrs  []string
	here   []bool // of each opening
	paused []error
	sleep  func(time.Duration)
}

// speak runs a script beside Run, which starts at the script's first sleep.
func speak(t *testing.T, script func(*speaker)) {
	assert.NoError(t, sim.Run(1, func(ctx context.Context) error {
		p := &speaker{lines: [2]*recorded{{played: newPlayed(ctx)}, {played: newPlayed(ctx)}}}
		cfg := Config{
			Service: "_s._udp", Addrs: func() []string { return p.addrs },
			Found:  func(context.Context, string) error { return nil },
			Tracer: func(_ context.Context, e Paused) { p.paused = append(p.paused, e.Err) },
			open: func(_ *registry.Scope, here bool) ([]line, error) {
				p.here = append(p.here, here)
				p.lines[0].fail(nil)
				p.lines[1].fail(nil)
				return []line{p.lines[0], p.lines[1]}, nil
			},
		}
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			defer s.Stop()
			started := false
			p.sleep = func(d time.Duration) {
				if !started {
					started = true
					s.Go("mdns", func(ctx context.Context) error { return Run(ctx, cfg) })
				}
				assert.NoError(t, env.Sleep(ctx, d))
			}
			script(p)
			return nil
		})
	}).Err)
}

func TestPausesDoubleUpToAnHour(t *testing.T) {
	speak(t, func(p *speaker) {
		p.sleep(2 * time.Second)
		p.addrs = []string{"/ip4/10.0.0.1/tcp/1/p2p/a"}
		p.sleep(4 * time.Hour)
		want := []time.Duration{env.ClockOf(p.lines[0].ctx).Elapsed() - 4*time.Hour - 2*time.Second}
		for _, seconds := range []time.Duration{1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 2048, 3600, 3600} {
			want = append(want, want[len(want)-1]+seconds*time.Second)
		}
		for _, l := range p.lines {
			assert.Equal(t, want, l.questions)
			assert.Equal(t, want[2:], l.answers, "once there is an address")
			assert.Equal(t, p.addrs, l.told)
		}
	})
}

func TestQuestionIsAnsweredSoonAndOnceASecond(t *testing.T) {
	question, _ := records{"_s._udp", "other"}.question()
	speak(t, func(p *speaker) {
		l := p.lines[0]
		p.addrs = []string{"/ip4/10.0.0.1/tcp/1/p2p/a"}
		answers := func(packet []byte, within time.Duration) int {
			before := len(l.answers)
			assert.NoError(t, l.comes(host(1), packet))
			p.sleep(within)
			return len(l.answers) - before
		}
		assert.Equal(t, 2, answers(question, 120*time.Millisecond), "with the one that nobody asked for")
		p.sleep(10 * time.Minute)
		assert.Zero(t, answers(says("other", 1), time.Second))
		delays := map[time.Duration]bool{}
		for range 20 {
			asked := env.ClockOf(l.ctx).Elapsed()
			assert.Equal(t, 1, answers(question, time.Second-time.Millisecond))
			delay := l.answers[len(l.answers)-1] - asked
			assert.InDelta(t, 70*time.Millisecond, delay, float64(50*time.Millisecond))
			delays[delay] = true
			assert.Zero(t, answers(question, time.Second))
		}
		assert.Greater(t, len(delays), 10)
	})
}

func TestRunPausesOnlyIfNoLineCanSend(t *testing.T) {
	speak(t, func(p *speaker) {
		p.lines[0].mute = errors.New("first")
		p.sleep(2 * time.Second)
		assert.Empty(t, p.paused)
		assert.Len(t, p.lines[1].questions, 2)
		p.lines[1].mute = errors.New("second")
		p.addrs = []string{"/ip4/10.0.0.1/tcp/1/p2p/a"}
		p.sleep(time.Minute) // the third question fails, after three seconds
		assert.Equal(t, []bool{true}, p.here)
		if assert.Len(t, p.paused, 1) {
			assert.ErrorIs(t, p.paused[0], p.lines[1].mute)
		}
		p.sleep(2 * time.Second)
		assert.Equal(t, []bool{true, false}, p.here, "the new address leads beyond this machine")
	})
}

func TestSixtyFourPacketsAreReadInATenthOfASecond(t *testing.T) {
	speak(t, func(p *speaker) {
		l := p.lines[0]
		for range 100 {
			assert.NoError(t, l.comes(host(1), nil))
		}
		p.sleep(99 * time.Millisecond)
		assert.Len(t, l.coming.Load(l.ctx), 100-64)
		p.sleep(2 * time.Millisecond)
		assert.Empty(t, l.coming.Load(l.ctx))
	})
}

func TestEachHostHasItsShareOfAMinute(t *testing.T) {
	var h heard
	told := func(now time.Duration, from netip.Addr, addrs string) (news string) {
		for _, a := range addrs {
			if h.news(now, from, string(a)) {
				news += string(a)
			}
		}
		return news
	}
	for _, minute := range []time.Duration{time.Second, 61 * time.Second} {
		for i := range 32 {
			assert.Equal(t, "a", told(minute, host(i), "aa"))
		}
		assert.Empty(t, told(minute+time.Minute-1, host(32), "a"))
		assert.Equal(t, "bcd", told(minute+time.Minute-1, host(0), "abcde"))
	}
}
