package numbered

import (
	"context"
	"encoding/binary"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
)

// A server of v0.9.0 sends Ready with the number 0. It grants no credit for declining an answer, and
// stops the reply at a Cancel, so that must wait for the answer's first part.
func TestServerWithoutAGreetingGetsOneCancelOnceItAnswers(t *testing.T) {
	onPipe(t, (*Endpoint).Start, func(ctx context.Context, p *pipe) {
		heard := p.listen()
		p.send(frame{tag: tagReady})
		short, cancel := env.WithTimeout(ctx, time.Millisecond)
		defer cancel()
		require.Error(t, p.endpoint.Call(short, "peer", nil).Err)
		require.NoError(t, env.Sleep(ctx, time.Millisecond))
		require.Len(t, *heard, 1)

		part := make([]byte, partBytes)
		p.send(frame{tag: tagAnswer, number: 1, size: 3 * partBytes, data: part}, frame{tag: tagPart, number: 1, data: part})
		require.NoError(t, env.Sleep(ctx, time.Millisecond))
		require.Equal(t, []frame{{tag: tagCancel, number: 1, data: []byte{}}}, (*heard)[1:])
		require.Empty(t, p.reported)
	})
}

// A client of v0.9.0 counts only its own AnswerBytes, which may be lower.
func TestQuestionAboveTheBytesOfTheStreamFailsAlone(t *testing.T) {
	onPipe(t, (*Endpoint).Serve, func(ctx context.Context, p *pipe) {
		heard := p.listen()
		for number := range uint64(32) {
			p.send(unfinished(number + 1))
		}
		p.send(frame{tag: tagQuestion, number: 33})
		require.NoError(t, env.Sleep(ctx, time.Second))
		require.Equal(t, []frame{{tag: tagFailure, number: 33, data: []byte{byte(codeBusy)}}}, (*heard)[1:])
		require.Equal(t, 32*partBytes, p.reserved(ctx))
		require.Empty(t, p.reported)
	})
}

// listen collects the frames that the endpoint sends.
func (p *pipe) listen() *[]frame {
	heard := new([]frame)
	p.scope.Go("listen", func(context.Context) error {
		for {
			var length uint32
			if binary.Read(p.stream, binary.BigEndian, &length) != nil {
				return nil // the stream is reset
			}
			body := make([]byte, length)
			if _, err := io.ReadFull(p.stream, body); err != nil {
				return err
			}
			f := frame{tag: body[0]}
			if err := f.ParseFrom(body[1:]); err != nil {
				return err
			}
			*heard = append(*heard, f)
		}
	})
	return heard
}
