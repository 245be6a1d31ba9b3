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
