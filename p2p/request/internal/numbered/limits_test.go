package numbered

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// unfinished is the first frame of a question with the largest size.
func unfinished(number uint64) frame {
	return frame{tag: tagQuestion, number: number, size: testKind.QuestionBytes, data: make([]byte, partBytes)}
}

// A tap is told of none of these frames, so nothing else would limit their rate.
func TestClientThatSendsMoreShortFramesThanItsQuestionsAllowIsReported(t *testing.T) {
	for _, short := range []frame{{tag: tagCancel, number: 1}, {tag: tagCancel, number: 1 | declineBit}, {tag: tagPart, number: 1}} {
		for _, c := range []struct{ questions, allowed int }{{0, 0}, {1, 3}, {callsMax + 1, 3 * callsMax}} {
			onPipe(t, (*Endpoint).Serve, func(ctx context.Context, p *pipe) {
				p.scope.Go("read", func(context.Context) error {
					_, _ = io.Copy(io.Discard, p.stream) // until the reset
					return nil
				})
				for range c.questions {
					p.send(frame{tag: tagQuestion, number: 1})
					require.NoError(t, env.Sleep(ctx, time.Second))
				}
				for range c.allowed {
					p.send(short)
				}
				require.NoError(t, env.Sleep(ctx, time.Millisecond))
				require.Empty(t, p.reported)
				p.send(short)
				require.NoError(t, env.Sleep(ctx, time.Millisecond))
				require.Len(t, p.reported, 1)
				require.ErrorContains(t, p.reported[0], "limit is 3 for each question")
			})
		}
	}
}

// One question stays unfinished, and the answer to the other is not read.
func TestSlowClientHoldsItsBytesOnlyWhileACallerCanWait(t *testing.T) {
	onPipe(t, (*Endpoint).Serve, func(ctx context.Context, p *pipe) {
		p.send(unfinished(1), frame{tag: tagQuestion, number: 2})
		require.NoError(t, env.Sleep(ctx, 2*testKind.Within-1))
		require.Equal(t, partBytes+testKind.AnswerBytes/2, p.reserved(ctx))
		require.NoError(t, env.Sleep(ctx, testKind.Within))
		require.Zero(t, p.reserved(ctx))
		p.send(frame{tag: tagPart, number: 1, data: make([]byte, partBytes)})
		require.NoError(t, env.Sleep(ctx, time.Second))
		require.Empty(t, p.reported)

		require.NoError(t, env.Sleep(ctx, 2*time.Minute))
		require.Len(t, p.reported, 1)
		require.Equal(t, p2p.Stalled, p.reported[0].Kind)
	})
}

// sendQuestion sends a whole question of several parts.
func sendQuestion(p *pipe, number uint64, parts int) {
	p.send(frame{tag: tagQuestion, number: number, size: parts * partBytes, data: make([]byte, partBytes)})
	for range parts - 1 {
		p.send(frame{tag: tagPart, number: number, data: make([]byte, partBytes)})
	}
}

func TestUnfinishedQuestionsTakeNoRoomFromWholeOnes(t *testing.T) {
	onPipe(t, (*Endpoint).Serve, func(ctx context.Context, p *pipe) {
		e := p.endpoint
		const spare = 2 * partBytes
		require.NoError(t, e.arriving.Acquire(ctx, arrivingBytesMax-spare)) // as other peers would
		held := func() (arriving, whole int) {
			require.NoError(t, env.Sleep(ctx, time.Microsecond))
			arriving = stm.Peek(ctx, e.arriving.Free)
			whole = stm.Peek(ctx, e.public.Free)
			return spare - arriving, publicBytesMax - whole
		}

		sendQuestion(p, 1, 3)
		arriving, whole := held()
		require.Zero(t, arriving, "a whole question leaves that room")
		running := 3*partBytes + testKind.AnswerBytes + taskBytes
		require.Equal(t, running, whole)

		p.send(unfinished(2), unfinished(3), unfinished(4))
		arriving, whole = held()
		require.Equal(t, spare, arriving, "only what has arrived counts, and the last is turned away")
		require.Equal(t, running, whole)

		p.send(frame{tag: tagQuestion, number: 5})
		_, whole = held()
		require.Equal(t, running+testKind.AnswerBytes+taskBytes, whole, "a short question needs none of that room")

		p.send(frame{tag: tagPart, number: 2, data: make([]byte, partBytes)})
		arriving, _ = held()
		require.Equal(t, partBytes, arriving, "a question whose part finds no room gives up its earlier ones")
		require.Empty(t, p.reported)
	})
}

func TestAnswerBeforeTheEndOfItsQuestionIsReported(t *testing.T) {
	onPipe(t, (*Endpoint).Start, func(ctx context.Context, p *pipe) {
		p.send(frame{tag: tagReady})
		p.scope.Go("lie", func(ctx context.Context) error {
			_ = env.Sleep(ctx, time.Millisecond) // the question has filled the stream's window
			p.send(frame{tag: tagAnswer, number: 1})
			return nil
		})
		require.ErrorContains(t, p.endpoint.Call(ctx, "peer", make([]byte, testKind.QuestionBytes)).Err, "before the end of its question")
		require.Len(t, p.reported, 1)
	})
}

func TestNextStreamOfAPeerEndsItsEarlierOne(t *testing.T) {
	onPipe(t, (*Endpoint).Serve, func(ctx context.Context, p *pipe) {
		p.send(unfinished(1), frame{tag: tagQuestion, number: 2})
		require.NoError(t, env.Sleep(ctx, time.Microsecond)) // the reply is running
		_, next := simnet.NewLink(ctx, simnet.Config{}).Pipe()
		p.scope.Go("next", func(ctx context.Context) error {
			_ = p.endpoint.Serve(ctx, p2p.Conn{Peer: "peer", Stream: next}) // until the test ends
			return nil
		})
		require.NoError(t, env.Sleep(ctx, time.Microsecond))
		require.Zero(t, p.reserved(ctx))
		gone := stm.Peek(ctx, p.stream.Gone)
		require.Error(t, gone)
	})
}

func TestEndedStreamHoldsOnlyTheBytesOfItsRunningReplies(t *testing.T) {
	onPipe(t, (*Endpoint).Serve, func(ctx context.Context, p *pipe) {
		p.send(unfinished(1), frame{tag: tagQuestion, number: 2})
		require.NoError(t, env.Sleep(ctx, time.Microsecond))
		p.stream.Reset(p2p.CodeShutdown)
		require.NoError(t, env.Sleep(ctx, time.Microsecond))
		require.Equal(t, testKind.AnswerBytes+taskBytes, p.reserved(ctx))
		require.NoError(t, env.Sleep(ctx, time.Millisecond))
		require.Zero(t, p.reserved(ctx))
		peers := stm.Peek(ctx, p.endpoint.serving.Len)
		require.Zero(t, peers)
	})
}
