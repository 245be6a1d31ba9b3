package p2p_test

import (
	"bytes"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/table"
)

func TestEachMessageIsNewAndIsTheOnlyAllocation(t *testing.T) {
	s := p2p.NewSession(t.Context(), workload{askMax: 64, answerMax: 64}.protocol(), table.Initiator,
		p2p.Conn{Stream: &answering{answer: p2ptest.Frame(tagAnswer)}})
	request := &filler{tag: tagAsk}
	exchange := func() table.Message {
		turn, err := s.Turn().Send(request)
		m, _, late := turn.Receive()
		if err != nil || late != nil {
			t.Fatal(err, late)
		}
		return m
	}
	require.NotSame(t, exchange(), exchange())
	require.EqualValues(t, 1, testing.AllocsPerRun(100, func() { exchange() }))
}

func TestSmallMessagesAreReadAtMost16KiBAhead(t *testing.T) {
	stream := &script{chunks: [][]byte{bytes.Repeat(p2ptest.FrameOf(blob(57)), 2000)}}
	s := p2p.NewSession(t.Context(), blobs(1<<20), table.Initiator, p2p.Conn{Stream: stream})
	require.NoError(t, second(s.Recv()))
	require.Equal(t, 256, stream.most)
	for range 1999 {
		require.NoError(t, second(s.Recv()))
	}
	require.InDelta(t, 16<<10-32, stream.most, 32, "less what is left of a frame")
}

// measuring is a stream that notes the capacity of the buffer of the last write.
type measuring struct {
	resting
	capacity int
}

func (s *measuring) Write(p []byte) (int, error) {
	s.capacity = cap(p)
	return len(p), nil
}

func TestWriteBufferStaysOnlyWhileItIsOfUse(t *testing.T) {
	answer := p2ptest.Frame(tagAnswer)
	for name, c := range map[string]struct {
		request, answerMax int
		comes              [][]byte
		stays              bool
	}{
		"a usual size":          {40 << 10, 64, [][]byte{answer}, true},
		"large":                 {200 << 10, 64, [][]byte{answer}, false},
		"large, as the state's": {200 << 10, 1 << 20, [][]byte{answer}, true},
		"after a wait":          {40 << 10, 64, [][]byte{nil, answer}, false},
	} {
		stream := &measuring{resting: resting{script{chunks: c.comes}}}
		s := p2p.NewSession(t.Context(), workload{askMax: 1 << 20, answerMax: c.answerMax}.protocol(), table.Initiator, p2p.Conn{Stream: stream})
		require.NoError(t, errors.Join(s.Send(&filler{tagAsk, c.request}), second(s.Recv()), s.Send(&filler{tag: tagAsk}), s.Flush()), name)
		require.Equal(t, c.stays, stream.capacity >= c.request, name)
	}
}

// The tick passes while half a frame is buffered, and while a request is withheld.
func TestWaitDropsNoBufferedBytes(t *testing.T) {
	answer := p2ptest.Frame(tagAnswer)
	stream := &resting{script{chunks: [][]byte{answer[:2], nil, answer[2:], answer}}}
	s := p2p.NewSession(t.Context(), workload{askMax: 1 << 20, answerMax: 1 << 20}.protocol(), table.Initiator, p2p.Conn{Stream: stream})
	require.NoError(t, errors.Join(s.Ahead(&filler{tag: tagAsk}), s.Ahead(&filler{tagAsk, 200 << 10}), second(s.Recv()), second(s.Recv())))
	require.Equal(t, 5+5+200<<10, len(stream.wrote))
}
