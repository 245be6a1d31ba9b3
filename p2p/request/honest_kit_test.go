package request_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim/simnet"
)

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// honestPlan is what a campaign draws once for a seed.
type honestPlan struct {
	Link         simnet.Config
	PerSecond    int // calls that the link carries
	Up, Down     int // the bytes of a call's question and answer
	Quorum       bool
	ServerDials  bool
	LimitsDiffer bool
}

func drawPlan(r *rand.Rand) honestPlan {
	p := honestPlan{PerSecond: oneOf(r, 3, 5, 10, 20), Quorum: r.IntN(3) == 0, ServerDials: r.IntN(2) == 0, LimitsDiffer: r.IntN(3) > 0}
	p.Link.BytesPerSecond = oneOf(r, 64, 150, 500, 1000) << 10
	p.Link.Latency = oneOf[time.Duration](r, 1, 20, 80) * time.Millisecond
	p.Link.Jitter = oneOf(r, 0, p.Link.Latency/4)
	bytes := p.Link.BytesPerSecond / p.PerSecond
	sizes := oneOf(r, [2]int{0, bytes}, [2]int{0, bytes}, [2]int{bytes, 0}, [2]int{bytes, bytes})
	p.Up, p.Down = sizes[0], sizes[1]
	return p
}

// drawKind returns limits that suffice for the plan's usual calls.
func (p honestPlan) drawKind(r *rand.Rand) request.Kind[errand, []byte] {
	kind := errandKind(0, oneOf[time.Duration](r, 4, 10, 60)*time.Second)
	kind.QuestionBytes += oneOf(r, p.Up, p.Up+1000, p.Up+100_000)
	kind.AnswerBytes += oneOf(r, p.Down, p.Down+1000, p.Down+100_000, 4<<20, 15<<20)
	return kind
}

// honestNode is one life of the client or the server.
type honestNode struct {
	*errandEndpoint
	kind request.Kind[errand, []byte]
	stop func()
}

// honestPair is a client and a server that both follow the protocol.
type honestPair struct {
	honestPlan
	net     *simnet.Net
	scope   *registry.Scope
	random  *rand.Rand
	common  request.Kind[errand, []byte] // of both, unless their limits differ
	nodes   map[p2p.PeerID]honestNode
	replies errands // only answers and counts
	history []string
	blamed  error // the first violation that either has reported
}

func (h *honestPair) note(ctx context.Context, format string, args ...any) {
	h.history = append(h.history, env.Now(ctx).Format("15:04:05 ")+fmt.Sprintf(format, args...))
}

// start runs a node, which may be of another build than before.
func (h *honestPair) start(ctx context.Context, id p2p.PeerID) error {
	kind := h.common
	if h.LimitsDiffer {
		kind = h.drawKind(h.random)
	}
	h.note(ctx, "%s starts with %+v", id, kind)
	network, err := h.net.Join(ctx, id, simnet.NodeConfig{})
	if err != nil {
		return err
	}
	config := mesh.Config{Network: network, Scores: peers.NewLedger(peers.Config{}), Tracer: func(_ context.Context, f mesh.Failed) {
		if h.blamed == nil && errors.As(f.Err, new(*p2p.Violation)) {
			h.blamed = f.Err
		}
	}}
	if h.ServerDials == (id == "server") {
		config.Dial = []string{"client", "server"}
	}
	return h.scope.Daemon(ctx, string(id), func(ctx context.Context, ready func()) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			e, err := request.NewEndpoint(ctx, s, network, kind, h.replies.reply)
			if err != nil {
				return err
			}
			config.Sessions = []mesh.Session{e.Session()}
			s.Go("mesh", func(ctx context.Context) error { return mesh.Run(ctx, config) })
			h.nodes[id] = honestNode{e, kind, s.Stop}
			ready()
			return nil
		})
	})
}

// ask calls the server, for at most so long unless that is 0.
func (h *honestPair) ask(ctx context.Context, timeout time.Duration, q errand) (err error) {
	if timeout > 0 {
		limited, cancel := env.WithTimeout(ctx, timeout)
		defer cancel()
		ctx = limited
	}
	var answer []byte
	if client := h.nodes["client"]; h.Quorum {
		err = client.Quorum(ctx, []p2p.PeerID{"server"}, q, func(_ p2p.PeerID, a []byte) bool { answer = a; return true }, nil)
	} else {
		answer, err = client.Call(ctx, "server", q)
	}
	if err == nil && len(answer) != q.Bytes {
		panic(fmt.Sprintf("an answer has %d bytes, want %d", len(answer), q.Bytes))
	}
	return err
}

// traffic is some callers that each repeat a call.
type traffic struct {
	Callers  int
	Timeout  time.Duration
	Duration time.Duration
}

// run returns when the last call has ended. It counts the answers within the duration, and returns the first failure.
func (h *honestPair) run(ctx context.Context, t traffic, q errand) (answers int, failure error) {
	end := env.Now(ctx).Add(t.Duration)
	_ = registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
		for range t.Callers {
			s.Go("caller", func(ctx context.Context) error {
				for env.Now(ctx).Before(end) {
					if err := h.ask(ctx, t.Timeout, q); err != nil {
						failure = cmp.Or(failure, err)
						_ = env.Sleep(ctx, time.Second)
					} else if !env.Now(ctx).After(end) {
						answers++
					}
				}
				return nil
			})
		}
		return nil
	})
	return answers, failure
}
