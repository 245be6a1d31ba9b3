package p2p_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// filler is a message of which only the size matters.
type filler struct {
	tag  byte
	size int
}

const (
	tagAsk = iota
	tagAnswer
	tagPart
	tagDone
)

func (m *filler) Tag() byte                         { return m.tag }
func (m *filler) AppendTo(b []byte) ([]byte, error) { return append(b, make([]byte, m.size)...), nil }

func (m *filler) ParseFrom(b []byte) error {
	m.size = len(b)
	return nil
}

// workload is a pipeline between two correct peers, over a link of 20 ms.
type workload struct {
	asks              []int // the size of each request
	answer, parts     int   // the size of an answer's messages, and how many come before its last
	askMax, answerMax int
	window            int           // of the link; 0 is its default
	flush             bool          // after each request
	limit             time.Duration // of both states; 0 is 10 s
	serving, taking   time.Duration // what each side spends on an answer
}

func (w workload) protocol() *table.Protocol {
	message := func(tag byte, name string, from, to table.StateID) table.MessageSpec {
		return table.MessageSpec{Tag: tag, Name: name, From: []table.StateID{from}, To: to, New: func() table.Message { return &filler{tag: tag} }}
	}
	if w.limit == 0 {
		w.limit = 10 * time.Second
	}
	p := &table.Protocol{
		Name: "ask", Version: 1, Initial: "Idle",
		States: []table.State{
			{Name: "Idle", Agency: table.Initiator, BytesMax: w.askMax, Timeout: w.limit},
			{Name: "Busy", Agency: table.Responder, BytesMax: w.answerMax, Timeout: w.limit},
			{Name: "Done"},
		},
		Messages: []table.MessageSpec{
			message(tagAsk, "Ask", "Idle", "Busy"),
			message(tagAnswer, "Answer", "Busy", "Idle"),
			message(tagDone, "Done", "Idle", "Done"),
		},
	}
	p.Messages[0].Pipeline = table.Marks{Low: 299, High: 300}
	if w.parts > 0 {
		p.Messages = append(p.Messages, message(tagPart, "Part", "Busy", "Busy"))
	}
	return p
}

// run requires that both sides end in order, and returns the virtual time that they took.
func (w workload) run(t *testing.T) (took time.Duration) {
	t.Helper()
	inScope(t, func(ctx context.Context, s *registry.Scope) error {
		mine, theirs := simnet.NewLink(ctx, simnet.Config{Latency: 20 * time.Millisecond, WindowBytes: w.window}).Pipe()
		s.Go("serve", func(ctx context.Context) error { return w.serve(ctx, theirs) })
		began := env.Now(ctx)
		err := w.fetch(ctx, mine)
		took = env.Since(ctx, began)
		return err
	})
	return took
}

func inScope(t *testing.T, f func(ctx context.Context, s *registry.Scope) error) {
	t.Helper()
	require.NoError(t, sim.Run(1, func(ctx context.Context) error { return registry.Run(ctx, f) }).Err)
}

func (w workload) fetch(ctx context.Context, stream p2p.Stream) error {
	s := p2p.NewSession(ctx, w.protocol(), table.Initiator, p2p.Conn{Stream: stream})
	for len(w.asks) > 0 || s.Outstanding() > 0 {
		var err error
		switch {
		case len(w.asks) == 0: // a slow end would keep the peer waiting for Done
			err = second(s.Recv())
		case s.Room():
			err = s.Ahead(&filler{tagAsk, w.asks[0]})
			w.asks = w.asks[1:]
			if w.flush {
				err = s.Flush()
			}
		default:
			err = errors.Join(second(s.Recv()), env.Sleep(ctx, w.taking))
		}
		if err != nil {
			return err
		}
	}
	return errors.Join(s.Send(&filler{tag: tagDone}), s.Close(time.Second))
}

func (w workload) serve(ctx context.Context, stream p2p.Stream) error {
	s := p2p.NewSession(ctx, w.protocol(), table.Responder, p2p.Conn{Stream: stream})
	for {
		m, err := s.Recv()
		if err != nil || m.Tag() == tagDone {
			return s.Close(time.Second)
		}
		for range w.parts {
			_ = s.Send(&filler{tagPart, w.answer}) // the next Send returns its error
		}
		if err := errors.Join(env.Sleep(ctx, w.serving), s.Send(&filler{tagAnswer, w.answer})); err != nil {
			return err
		}
	}
}

func times(n, size int) []int {
	sizes := make([]int, n)
	for i := range sizes {
		sizes[i] = size
	}
	return sizes
}

// A window of 128 KiB is the least that yamux may leave of its default.
func TestPipelineDoesNotDeadlock(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	var mixed []int
	for range 100 {
		mixed = append(mixed, 1<<random.IntN(19))
	}
	for name, w := range map[string]workload{
		"large both ways":            {asks: times(400, 2<<10), answer: 4 << 10, askMax: 8 << 10, answerMax: 8 << 10},
		"each request is flushed":    {asks: times(10, 60<<10), answer: 256 << 10, askMax: 64 << 10, answerMax: 1 << 20, flush: true},
		"answers of many parts":      {asks: times(100, 8<<10), answer: 200, parts: 100, askMax: 16 << 10, answerMax: 256},
		"a large one after small":    {asks: []int{8, 8, 512 << 10, 8, 512 << 10}, answer: 256 << 10, askMax: 1 << 20, answerMax: 1 << 20},
		"requests of differing size": {asks: mixed, answer: 96 << 10, askMax: 1 << 20, answerMax: 1 << 20},
	} {
		w.window = 128 << 10
		t.Run(name, func(t *testing.T) { w.run(t) })
	}
}

// Each side takes less than the time limit for a message, and more for all that are buffered.
func TestPipelineWritesInTime(t *testing.T) {
	for name, w := range map[string]workload{
		"many answers":  {asks: times(400, 8), serving: 200 * time.Millisecond},
		"slow answers":  {asks: times(2, 8), serving: 7 * time.Second},
		"a short limit": {asks: times(200, 8), serving: 5 * time.Millisecond, limit: 70 * time.Millisecond},
		"many requests": {asks: times(600, 8), taking: 200 * time.Millisecond},
	} {
		w.answer, w.askMax, w.answerMax = 8, 64, 64
		t.Run(name, func(t *testing.T) { w.run(t) })
	}
}

func TestPipelineKeepsPace(t *testing.T) {
	small := workload{asks: times(3000, 40), answer: 40, askMax: 1 << 20, answerMax: 1 << 20}
	require.LessOrEqual(t, small.run(t), 600*time.Millisecond, "small requests below a generous limit")
	upload := workload{asks: times(300, 64<<10), answer: 8, askMax: 128 << 10, answerMax: 64}
	require.LessOrEqual(t, upload.run(t), 1700*time.Millisecond, "an upload with short receipts")
}

func TestFlushAndWaitWriteWithheldRequest(t *testing.T) {
	const frames = 5 + 8 + 5 + 256<<10
	for name, flush := range map[string]func(s *p2p.Session) error{
		"Flush": (*p2p.Session).Flush,
		"Wait": func(s *p2p.Session) error {
			return second(p2p.Wait(t.Context(), s, func(*stm.Tx) bool { return true }))
		},
	} {
		stream := &script{}
		s := p2p.NewSession(t.Context(), workload{askMax: 1 << 20, answerMax: 1 << 20}.protocol(), table.Initiator, p2p.Conn{Stream: stream})
		require.NoError(t, errors.Join(s.Ahead(&filler{tagAsk, 8}), s.Ahead(&filler{tagAsk, 256 << 10})))
		require.False(t, s.Room())
		require.Empty(t, stream.wrote)
		require.NoError(t, flush(s))
		require.Equal(t, frames, len(stream.wrote), name)
		_ = s.Close(0)
	}
}

// A peer that reads nothing cannot make the session hold a whole pipeline, even if Room is ignored.
func TestPipelineFeelsItsPeer(t *testing.T) {
	for _, answerMax := range []int{64, 1 << 20} {
		inScope(t, func(ctx context.Context, _ *registry.Scope) error {
			mine, _ := simnet.NewLink(ctx, simnet.Config{}).Pipe()
			s := p2p.NewSession(ctx, workload{askMax: 1 << 20, answerMax: answerMax}.protocol(), table.Initiator, p2p.Conn{Stream: mine})
			taken := 0
			for s.Ahead(&filler{tagAsk, 128 << 10}) == nil {
				taken++
			}
			return check(taken <= 3 && kind(s.Close(0)) == p2p.Stalled, "took %d requests, and ended with %v", taken, s.Close(0))
		})
	}
}

// The caller of a Source waits after each Send, so the message must be on its way by then.
func TestSourceWritesEachMessage(t *testing.T) {
	for name, tag := range map[string]byte{"agency stays": tagPart, "the next request is buffered": tagAnswer} {
		t.Run(name, func(t *testing.T) {
			inScope(t, func(ctx context.Context, s *registry.Scope) error {
				p := workload{askMax: 64, answerMax: 64, parts: 1}.protocol()
				mine, theirs := simnet.NewLink(ctx, simnet.Config{}).Pipe()
				client := p2p.NewSession(ctx, p, table.Initiator, p2p.Conn{Stream: mine})
				src := p2p.NewSource(s.Go, p2p.NewSession(ctx, p, table.Responder, p2p.Conn{Stream: theirs}), 1)
				err := errors.Join(client.Ahead(&filler{tag: tagAsk}), client.Ahead(&filler{tag: tagAsk}), client.Flush(),
					second(stm.Atomically(ctx, src.Take)), src.Send(ctx, &filler{tag: tag}), second(client.Recv()))
				_ = client.Close(0)
				_ = src.Close(ctx, 0)
				return err
			})
		})
	}
}
