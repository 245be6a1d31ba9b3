package p2p_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/table"
)

type tap = func(*p2p.Session, table.Step) error

// tapping is a stream that wants to be told of each message, as that of a recorded simulation does.
type tapping struct {
	script
	tap tap
}

func (s *tapping) Tap() func(*p2p.Session, table.Step) error { return s.tap }

func TestTapsAreToldOfEachMessageOnceAndInOrder(t *testing.T) {
	frame := p2ptest.FrameOf(&Echoed{word{Text: "abc"}})
	for cut := 1; cut <= len(frame); cut++ {
		var told []string
		note := func(name string) tap {
			return func(s *p2p.Session, st table.Step) error {
				told = append(told, fmt.Sprintf("%s %s/%s %s %d %v %T", name, st.Protocol, st.State, st.Name, st.Bytes, st.Sent, s.Sending()))
				return nil
			}
		}
		stream := &tapping{script{chunks: [][]byte{frame[:cut], frame[cut:]}}, note("stream")}
		s := p2p.NewSession(t.Context(), Echo(), table.Initiator, p2p.Conn{Stream: stream}.Tapped(note("conn")))
		require.NoError(t, s.Send(&Say{}))
		require.Nil(t, s.Sending())
		require.NoError(t, second(s.Recv()))
		require.Equal(t, []string{
			"conn echo/Idle Say 3 true *p2p_test.Say", "stream echo/Idle Say 3 true *p2p_test.Say",
			"conn echo/Busy Echoed 6 false <nil>", "stream echo/Busy Echoed 6 false <nil>",
		}, told, "cut at %d", cut)
	}
}

func TestTapNamesTheStateFromWhichARequestIsSentAhead(t *testing.T) {
	var states []table.StateID
	note := func(_ *p2p.Session, st table.Step) error {
		states = append(states, st.State)
		return nil
	}
	s := p2p.NewSession(t.Context(), pipelined(), table.Initiator, p2p.Conn{Stream: &script{}, Tap: note})
	require.NoError(t, s.Ahead(&Say{}))
	require.NoError(t, s.Ahead(&Say{}))
	require.Equal(t, []table.StateID{"Idle", "Idle"}, states)
}

func TestErrorOfATapEndsTheSessionBeforeTheMessagePasses(t *testing.T) {
	refuse := func(*p2p.Session, table.Step) error { return errWhy }
	later := func(*p2p.Session, table.Step) error {
		t.Error("a later tap was told")
		return nil
	}
	frame := p2ptest.FrameOf(&Say{})
	for name, c := range map[string]struct {
		role  table.Agency
		comes []byte
	}{
		"ours":                      {table.Initiator, nil},
		"the peer's":                {table.Responder, frame},
		"the peer's without a body": {table.Responder, frame[:5]},
	} {
		stream := &script{chunks: [][]byte{c.comes}}
		s := p2p.NewSession(t.Context(), Echo(), c.role, p2p.Conn{Stream: stream, Tap: refuse}.Tapped(later))
		if c.role == table.Initiator {
			require.Equal(t, errWhy, s.Send(&Say{}), name)
		} else {
			require.Equal(t, errWhy, second(s.Recv()), name)
		}
		require.Equal(t, errWhy, s.Close(0), name)
		require.Empty(t, stream.wrote, name)
	}
}

func TestTapThatFlushesWritesOnlyTheEarlierMessages(t *testing.T) {
	stream := &script{}
	flush := func(s *p2p.Session, _ table.Step) error { return s.Flush() }
	s := p2p.NewSession(t.Context(), blobs(64), table.Responder, p2p.Conn{Stream: stream, Tap: flush})
	var earlier []byte
	for _, size := range []int{9, 2, 30} {
		require.NoError(t, s.Send(blob(size)))
		require.Equal(t, earlier, stream.wrote)
		earlier = append(earlier, p2ptest.FrameOf(blob(size))...)
	}
	require.NoError(t, s.Flush())
	require.Equal(t, earlier, stream.wrote)
}

// lines is a format whose messages end with a newline, so that the tag is known before the end.
type lines struct{ table.Frames }

func (lines) Scan(b []byte) (table.Head, error) {
	h := table.Head{Tag: int(b[0]), Size: len(b), Body: 1, End: bytes.IndexByte(b, '\n') + 1, Need: len(b) + 1}
	if h.End > 0 {
		h.Size = h.End
	}
	return h, nil
}

func TestMessageOfUnknownLengthIsTappedOnceAndBounded(t *testing.T) {
	taps := 0
	count := func(*p2p.Session, table.Step) error {
		taps++
		return nil
	}
	endless := slices.Repeat([][]byte{[]byte("text")}, 100)
	stream := &script{chunks: append([][]byte{{tagPart}, []byte("ab"), {'\n', tagAnswer}}, endless...)}
	p := workload{askMax: 8, answerMax: 8, parts: 1}.protocol()
	s := p2p.NewSession(t.Context(), p, table.Initiator, p2p.Conn{Stream: stream, Format: lines{}, Tap: count})
	require.NoError(t, s.Send(&filler{tag: tagAsk}))
	m, err := s.Recv()
	require.NoError(t, err)
	require.Equal(t, &filler{tagPart, 3}, m)
	require.Equal(t, 2, taps, "once for each message")
	require.False(t, s.Ready())
	require.Equal(t, p2p.Oversize, kind(second(s.Recv())))
	require.Len(t, stream.chunks, 98)
}
