package p2p_test

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
)

// pipelineModel is what the package comment says of a pipeline.
type pipelineModel struct {
	marks      table.Marks
	answersFit int   // into 128 KiB
	sizes      []int // of the unanswered requests, oldest first
	largest    int   // since the pipeline was last empty
	full       bool
}

func (m *pipelineModel) send(size int) {
	m.sizes = append(m.sizes, size)
	m.largest = max(m.largest, size)
	m.full = m.full || len(m.sizes) == m.marks.High
}

func (m *pipelineModel) answer() {
	m.sizes = m.sizes[1:]
	m.full = m.full && len(m.sizes) > m.marks.Low
	if len(m.sizes) == 0 {
		m.largest = 0
	}
}

// fits reports whether the stream takes the unanswered requests, and further ones of the given sizes.
func (m *pipelineModel) fits(further ...int) bool {
	behind, sum := slices.Concat(m.sizes, further)[1:], 0
	for _, size := range behind {
		sum += size
	}
	return sum <= 128<<10 || len(behind) <= m.answersFit
}

// counting is a stream that counts what is written, and answers each read with one message.
type counting struct {
	script
	written int
}

func (s *counting) Read(p []byte) (int, error) { return copy(p, p2ptest.Frame(tagAnswer)), nil }

func (s *counting) Write(p []byte) (int, error) {
	s.written += len(p)
	return len(p), nil
}

func TestRoomAndWithheldRequestsFollowTheModel(t *testing.T) {
	for answerMax, answersFit := range map[int]int{1 << 20: 0, 32<<10 - 15: 3, 32<<10 - 16: 4} {
		random := rand.New(rand.NewPCG(1, 1))
		model := pipelineModel{marks: table.Marks{Low: 3, High: 7}, answersFit: answersFit}
		p := workload{askMax: 1 << 20, answerMax: answerMax}.protocol()
		p.Messages[0].Pipeline = model.marks
		stream, sent := &counting{}, 0
		s := p2p.NewSession(t.Context(), p, table.Initiator, p2p.Conn{Stream: stream})
		for step := range 1000 {
			fits := model.fits(model.largest)
			require.Equal(t, fits && !model.full, s.Turn().Room(), "step %d: %+v", step, model)
			require.Equal(t, len(model.sizes), s.Outstanding())
			eagerness := 1 + step/50%2*3 // the pipeline runs empty and full by turns
			if len(model.sizes) == 0 || fits && len(model.sizes) < model.marks.High && random.IntN(5) < eagerness {
				size := []int{8, 8, 8, 16, 16, 16, 32, 96}[random.IntN(8)] << 10
				require.NoError(t, s.Ahead(&filler{tagAsk, size - 5}))
				model.send(size)
				sent += size
				continue
			}
			withheld := 0
			if !model.fits() {
				withheld = model.sizes[len(model.sizes)-1]
			}
			require.NoError(t, second(s.Recv()))
			require.Equal(t, sent-withheld, stream.written, "step %d: %+v", step, model)
			model.answer()
		}
	}
}

func TestPipelineCanBeFollowedByLockStepAndByADeeperPipeline(t *testing.T) {
	p := workload{askMax: 64, answerMax: 64}.protocol()
	p.Messages[0].Pipeline = table.Marks{High: 2}
	deep, answer := p.Messages[0], p.Messages[1]
	deep.From, deep.To, deep.Pipeline = []table.StateID{"Later"}, "Deep", table.Marks{High: 9}
	answer.From, answer.To = []table.StateID{"Deep"}, "Later"
	p.Messages[2].To = "Later"
	p.Messages = append(p.Messages, deep, answer)
	p.States = append(p.States, p.States[:2]...)
	p.States[3].Name, p.States[4].Name = "Later", "Deep"

	s := p2p.NewSession(t.Context(), p, table.Initiator, p2p.Conn{Stream: &counting{}})
	fillAndDrain := func() (depth int) {
		for ; s.Room(); depth++ {
			require.NoError(t, s.Ahead(&filler{tag: tagAsk}))
		}
		for range depth {
			require.NoError(t, second(s.Recv()))
		}
		require.NoError(t, s.Turn().Drained())
		return depth
	}
	require.Equal(t, 2, fillAndDrain())
	require.NoError(t, errors.Join(s.Send(&filler{tag: tagAsk}), second(s.Recv()), s.Send(&filler{tag: tagDone})))
	require.Equal(t, 9, fillAndDrain())
}

func TestPipelineRefusesOtherMessagesAndStaleTurns(t *testing.T) {
	for _, m := range []table.Message{&Bye{}, &Echoed{}} {
		s := p2p.NewSession(t.Context(), pipelined(), table.Initiator, p2p.Conn{Stream: &script{}})
		require.NoError(t, s.Ahead(&Say{}))
		require.ErrorContains(t, s.Ahead(m), "which Idle does not pipeline")
	}
	s := echoing()
	stale := s.Turn()
	require.NoError(t, ask(s, "yes"))
	require.ErrorIs(t, stale.Drained(), p2p.ErrStale)
	require.False(t, p2p.Turn{}.Room())
}

// The limit is 100 ms, or a quarter of the time that the peer waits for an answer.
func TestAnswersAreWrittenTogetherUntilTheirBatchIsOverdue(t *testing.T) {
	for timeout, limit := range map[time.Duration]time.Duration{time.Minute: 100 * time.Millisecond, 80 * time.Millisecond: 20 * time.Millisecond} {
		inScope(t, func(ctx context.Context, _ *registry.Scope) error {
			p := pipelined()
			p.States[1].Timeout = timeout
			requests := bytes.Repeat(p2ptest.FrameOf(&Say{}), 6)
			stream := &script{chunks: [][]byte{requests[:len(requests)-4]}} // the last one lacks its tag so far
			s := p2p.NewSession(ctx, p, table.Responder, p2p.Conn{Stream: stream})
			var written []int
			for _, pause := range []time.Duration{time.Hour, limit - 1, 1, limit - 1, 1} {
				require.NoError(t, errors.Join(env.Sleep(ctx, pause), second(s.Recv()), s.Send(&Echoed{})))
				written = append(written, len(stream.wrote)/len(p2ptest.FrameOf(&Echoed{})))
			}
			require.Equal(t, []int{0, 0, 2, 2, 4}, written)
			_ = s.Close(0)
			return nil
		})
	}
}

func TestOverdueBatchLeavesAWithheldRequestUnwritten(t *testing.T) {
	inScope(t, func(ctx context.Context, _ *registry.Scope) error {
		stream := &script{chunks: [][]byte{bytes.Repeat(p2ptest.Frame(tagAnswer), 2)}}
		s := p2p.NewSession(ctx, workload{askMax: 1 << 20, answerMax: 1 << 20}.protocol(), table.Initiator, p2p.Conn{Stream: stream})
		small := &filler{tag: tagAsk}
		require.NoError(t, errors.Join(s.Ahead(small), s.Ahead(small), second(s.Recv())))
		require.True(t, s.Ready(), "the second answer ends where the buffer does")
		require.NoError(t, errors.Join(s.Ahead(small), s.Ahead(&filler{tagAsk, 200 << 10}), env.Sleep(ctx, time.Second), second(s.Recv())))
		require.Equal(t, 3*len(p2ptest.FrameOf(small)), len(stream.wrote))
		_ = s.Close(0)
		return nil
	})
}
