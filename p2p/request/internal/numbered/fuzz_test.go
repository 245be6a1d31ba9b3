package numbered

import (
	"bytes"
	"context"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

func FuzzFrame(f *testing.F) {
	for tag := range tagReady + 1 {
		body, _ := (&frame{tag: tag, number: 1, size: 1, data: []byte{1}}).AppendTo(nil)
		f.Add(tag, body)
		f.Add(tag, body[:numberBytes])
	}
	f.Fuzz(func(t *testing.T, tag byte, body []byte) {
		parsed := frame{tag: tag}
		if parsed.ParseFrom(body) != nil {
			return
		}
		again, err := parsed.AppendTo(nil)
		require.NoError(t, err)
		require.Equal(t, body, again)
		require.LessOrEqual(t, len(parsed.data), partBytes)
	})
}

// framesOf reads a script with three bytes for each frame: its tag, its number and its size. So the
// fuzzer reaches long messages and the states of calls. What is left over follows as it is.
func framesOf(script []byte) []byte {
	var stream []byte
	for ; len(script) >= 3 && script[0] <= tagReady; script = script[3:] {
		sizes := []int{0, 1, partBytes, partBytes + 1, 2 * partBytes, 2*partBytes + 1, testKind.QuestionBytes + 1}
		f := frame{tag: script[0], number: uint64(script[1]), size: sizes[int(script[2])%len(sizes)]}
		switch f.tag {
		case tagQuestion, tagAnswer, tagPart:
			f.data = bytes.Repeat(script[2:3], min(f.size, partBytes))
		case tagFailure:
			f.data = script[2:3]
		case tagCancel:
			f.number |= uint64(script[2]%2) * declineBit
		}
		stream = appendFrame(stream, f)
	}
	return append(stream, script...)
}

func FuzzServer(f *testing.F) {
	f.Add([]byte{tagQuestion, 1, 1, tagQuestion, 2, 3, tagCancel, 1, 0, tagPart, 2, 1, tagQuestion, 3, 5, tagCancel, 3, 0, tagPart, 3, 2})
	f.Add([]byte{tagQuestion, 1, 1, tagQuestion, 1, 1})
	f.Add([]byte{tagQuestion, 1, 1, tagCancel, 1, 1, tagQuestion, 2, 5, tagCancel, 2, 1, tagQuestion, 3, 6, tagPart, 3, 2})
	f.Add([]byte{tagQuestion, 1, 5, tagPart, 1, 2, 0xff, 0xff, 0xff, 0xff, 0})
	f.Fuzz(func(t *testing.T, script []byte) {
		onPipe(t, (*Endpoint).Serve, func(ctx context.Context, p *pipe) {
			p.scope.Go("read", func(context.Context) error {
				_, _ = io.Copy(io.Discard, p.stream) // until the reset
				return nil
			})
			_, _ = p.stream.Write(framesOf(script)) // a violation resets the stream
			require.NoError(t, env.Sleep(ctx, 4*testKind.Within))
			require.Zero(t, p.reserved(ctx), "no call holds its bytes for long")
		})
	})
}

func FuzzClient(f *testing.F) {
	f.Add([]byte{tagAnswer, 1, 1, tagAnswer, 2, 3, tagFailure, 3, 1, tagPart, 2, 1})
	f.Add([]byte{tagAnswer, 1, 5, tagFailure, 1, 6, tagFailure, 1, 6})
	f.Add([]byte{tagAnswer, 2, 5, tagPart, 2, 2, tagReady, 0, 0})
	f.Fuzz(func(t *testing.T, script []byte) {
		onPipe(t, (*Endpoint).Start, func(ctx context.Context, p *pipe) {
			p.send(frame{tag: tagReady})
			p.scope.Go("lie", func(ctx context.Context) error {
				_ = env.Sleep(ctx, time.Millisecond)    // the questions are out
				_, _ = p.stream.Write(framesOf(script)) // a violation resets the stream
				return nil
			})
			began, outcomes := env.Now(ctx), 0
			p.endpoint.CallAll(ctx, []p2p.PeerID{"peer", "peer", "peer"}, []byte{1}, func(o Outcome) bool {
				outcomes++
				require.True(t, o.Err != nil || len(o.Answer()) <= testKind.AnswerBytes)
				require.False(t, o.Unsent)
				return false
			})
			require.Equal(t, 3, outcomes)
			require.LessOrEqual(t, env.Since(ctx, began), testKind.Within)
			p.stream.Reset(p2p.CodeShutdown)
			require.NoError(t, env.Sleep(ctx, time.Second))
			lines := stm.Peek(ctx, p.endpoint.lobby.lines.Len)
			require.Equal(t, 1, lines, "only the line to the node itself is kept")
		})
	})
}
