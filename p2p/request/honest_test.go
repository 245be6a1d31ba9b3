package request_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
)

// Each seed draws a link, the sizes of calls, each side's limits, and three disturbances. Nobody may
// report a violation, which any ban needs. After each disturbance, every call of a moderate load must
// succeed, at a rate close to what the link carries.
func TestHonestCampaign(t *testing.T) {
	for seed := range long.Seeds(20, 600) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			h := &honestPair{honestPlan: drawPlan(r), random: r, nodes: map[p2p.PeerID]honestNode{}}
			h.common = h.drawKind(r)
			report := sim.Run(seed, func(ctx context.Context) error {
				return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
					defer s.Stop()
					h.net, h.scope = simnet.New(h.Link), s
					return h.campaign(ctx)
				})
			})
			require.NoError(t, cmp.Or(h.blamed, report.Err), "%+v\n%s", h.honestPlan, strings.Join(h.history, "\n"))
		})
	}
}

func (h *honestPair) campaign(ctx context.Context) error {
	if err := errors.Join(h.start(ctx, "server"), h.start(ctx, "client"), h.reconnects(ctx)); err != nil {
		return err
	}
	for range 3 {
		disturb := oneOf(h.random, h.burst, h.burst, h.patientCrowd, h.slowReplies, h.largestCalls, h.kill)
		if err := disturb(ctx); err != nil {
			return err
		}
		if err := h.recovers(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (h *honestPair) usualCall() errand { return errand{Padding: make([]byte, h.Up), Bytes: h.Down} }

// burst overloads the link with callers that soon leave.
func (h *honestPair) burst(ctx context.Context) error {
	t := traffic{
		Callers:  oneOf(h.random, 20, 64, 300),
		Timeout:  oneOf[time.Duration](h.random, 100, 500, 2000) * time.Millisecond,
		Duration: oneOf[time.Duration](h.random, 1, 5, 10) * time.Second,
	}
	h.note(ctx, "a burst of %+v", t)
	_, _ = h.run(ctx, t, h.usualCall()) // any call may fail
	return nil
}

// patientCrowd overloads the link with callers that wait as long as Within allows.
func (h *honestPair) patientCrowd(ctx context.Context) error {
	t := traffic{Callers: oneOf(h.random, 30, 100, 300), Duration: 30 * time.Second}
	h.note(ctx, "a crowd of %+v", t)
	answers, _ := h.run(ctx, t, h.usualCall()) // the surplus is late
	return h.checkRate(t, answers, 0.6)
}

// slowReplies asks for replies that take long, or all the time that the server gives them.
func (h *honestPair) slowReplies(ctx context.Context) error {
	t := traffic{Callers: oneOf(h.random, 1, 20), Timeout: oneOf(h.random, 0, time.Second), Duration: 5 * time.Second}
	q := h.usualCall()
	q.Delay = oneOf(h.random, 2*time.Second, 8*time.Second, time.Hour)
	h.note(ctx, "replies of %v for %+v", q.Delay, t)
	_, _ = h.run(ctx, t, q) // any call may fail
	return env.Sleep(ctx, oneOf(h.random, 0, 10*time.Second))
}

// largestCalls sends a question and asks for an answer that one side allows, and the other may not.
func (h *honestPair) largestCalls(ctx context.Context) error {
	h.note(ctx, "the largest calls")
	client, server := h.nodes["client"].kind, h.nodes["server"].kind
	err := h.ask(ctx, 0, errand{Padding: make([]byte, client.QuestionBytes-100)})
	if client.QuestionBytes > server.QuestionBytes && !errors.Is(err, request.ErrReplyFailed) {
		return fmt.Errorf("a question above the server's limit returns %v", err)
	}
	err = h.ask(ctx, 0, errand{Bytes: max(client.AnswerBytes, server.AnswerBytes) - 100})
	if client.AnswerBytes != server.AnswerBytes && !errors.Is(err, request.ErrAnswerTooLarge) {
		return fmt.Errorf("an answer above one side's limit returns %v", err)
	}
	return nil
}

// kill ends the connection or a node at some moment of a burst.
func (h *honestPair) kill(ctx context.Context) error {
	victim := oneOf[p2p.PeerID](h.random, "client", "server", "")
	after := time.Duration(h.random.Int64N(int64(3 * time.Second)))
	err := registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("burst", h.burst)
		if err := env.Sleep(ctx, after); err != nil {
			return err
		}
		if victim == "" {
			h.note(ctx, "the connection is cut")
			return h.net.Cut(ctx, "client", "server")
		}
		h.note(ctx, "%s is killed", victim)
		h.nodes[victim].stop()
		return errors.Join(h.net.Drop(ctx, victim), env.Sleep(ctx, time.Second), h.start(ctx, victim))
	})
	return cmp.Or(err, h.reconnects(ctx))
}

func (h *honestPair) reconnects(ctx context.Context) (err error) {
	for range 10 {
		if err = h.ask(ctx, time.Second, errand{}); err == nil {
			return nil
		}
		_ = env.Sleep(ctx, time.Second)
	}
	return fmt.Errorf("the nodes stay apart: %w", err)
}

// recovers gives the pair two seconds. Then its callers fill the link, and none waits for over a second or so.
func (h *honestPair) recovers(ctx context.Context) error {
	if err := env.Sleep(ctx, 2*time.Second); err != nil {
		return err
	}
	t := traffic{Callers: h.PerSecond, Timeout: 3 * time.Second, Duration: 15 * time.Second}
	before := h.replies.finished
	answers, err := h.run(ctx, t, h.usualCall())
	if err != nil {
		return fmt.Errorf("a moderate load gets %d answers, and: %w", answers, err)
	}
	if h.Quorum && h.Up > 0 { // the questions of earlier quorums are still owed, and take a share of the link
		answers = h.replies.finished - before
	}
	return h.checkRate(t, answers, 0.75)
}

// checkRate compares the answers with what the link carries, or the places allow if AnswerBytes leaves few.
func (h *honestPair) checkRate(t traffic, answers int, share float64) error {
	open := min(t.Callers, (64<<20)/(h.Up+100+max(h.nodes["client"].kind.AnswerBytes, h.nodes["server"].kind.AnswerBytes)))
	alone := 2*(h.Link.Latency+h.Link.Jitter).Seconds() + float64(h.Up+h.Down)/float64(h.Link.BytesPerSecond)
	possible := min(float64(h.PerSecond), float64(open)/alone) * t.Duration.Seconds()
	if float64(answers) < share*possible {
		return fmt.Errorf("%+v gets %d answers of %.0f", t, answers, possible)
	}
	return nil
}
