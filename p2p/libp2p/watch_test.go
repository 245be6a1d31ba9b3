package libp2p

import (
	"errors"
	"io"
	"os"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
)

// accepted runs a script with both ends of an inbound stream, which only a pump can watch.
func accepted(t *testing.T, script func(t *testing.T, m *mockHost, ours p2p.Stream, theirs *mockStream)) {
	onMock(t, ExclusiveHost, func(t *testing.T, m *mockHost) {
		theirs := m.connect("a").arrive()
		in, err := m.net.Accept(t.Context())
		require.NoError(t, err)
		script(t, m, in.Stream, theirs)
	})
}

// offer returns how many bytes our side takes from the peer within a second.
func (s *mockStream) offer(bytes int) int {
	_ = s.far.SetWriteDeadline(time.Now().Add(time.Second))
	n, _ := s.far.Write(make([]byte, bytes))
	return n
}

func readOf(s p2p.Stream, bytes int) func() error {
	return func() error {
		_, err := io.ReadFull(s, make([]byte, bytes))
		return err
	}
}

func TestPumpReadsAheadAtMostAKibibyte(t *testing.T) {
	accepted(t, func(t *testing.T, _ *mockHost, ours p2p.Stream, theirs *mockStream) {
		require.Zero(t, theirs.offer(1))
		ours.Watch()
		require.Equal(t, 1024, theirs.offer(1)+theirs.offer(4096))
		require.NoError(t, readOf(ours, 1024)())
	})
}

func TestWatchLastsUntilTheNextRead(t *testing.T) {
	accepted(t, func(t *testing.T, m *mockHost, ours p2p.Stream, theirs *mockStream) {
		for _, watch := range []bool{true, false, true} {
			if watch {
				ours.Watch()
				ours.Watch()
				ours.Watch() // there is one pump all the same
				m.did(0)
			}
			read := begin(readOf(ours, 1))
			require.Equal(t, 1, theirs.offer(1))
			require.NoError(t, <-read)
			require.Zero(t, theirs.offer(1))
		}
		ours.Watch()
		require.Equal(t, 2, theirs.offer(2))
		require.NoError(t, theirs.far.Close())
		for range 2 {
			ours.Watch()
			require.NoError(t, m.gone(ours), "a byte is unread")
			require.NoError(t, readOf(ours, 1)())
		}
		ours.Watch()
		require.Equal(t, io.EOF, m.gone(ours))
		ours.Reset(0)
		require.Equal(t, io.EOF, m.gone(ours), "the first end counts")
	})
}

func TestDeadlineBindsOnlyAReaderThatWaitsForThePump(t *testing.T) {
	accepted(t, func(t *testing.T, m *mockHost, ours p2p.Stream, theirs *mockStream) {
		require.NoError(t, ours.SetReadDeadline(time.Now().Add(time.Second)))
		ours.Watch()
		m.did(time.Minute)
		require.NoError(t, m.gone(ours))
		for _, early := range []bool{true, false} { // the deadline is set before the read, or during it
			by := time.Now().Add(time.Second)
			require.NoError(t, ours.SetReadDeadline(map[bool]time.Time{true: by}[early]))
			ours.Watch()
			m.did(0)
			read := begin(readOf(ours, 1))
			if !early {
				require.NoError(t, ours.SetReadDeadline(by))
			}
			require.ErrorIs(t, <-read, os.ErrDeadlineExceeded)
			require.Equal(t, by, time.Now())
		}
		require.NoError(t, ours.SetReadDeadline(time.Time{}))
		ours.Watch()
		m.did(0)
		read := begin(readOf(ours, 1))
		ours.Reset(7)
		require.Equal(t, &p2p.ResetError{Code: 7}, <-read)
	})
}

func TestStreamIsOnlyFreedOnceBothHalvesHaveEnded(t *testing.T) {
	for _, c := range []struct {
		ours, theirs bool
		want         string
	}{{true, true, "fin a, free a"}, {true, false, "fin a, reset a 7"}, {false, true, "reset a 7"}} {
		accepted(t, func(t *testing.T, m *mockHost, ours p2p.Stream, theirs *mockStream) {
			n, err := ours.Read(nil)
			require.True(t, n == 0 && err == nil)
			for range 2 {
				if c.ours {
					require.NoError(t, ours.CloseWrite())
				}
				if c.theirs {
					require.NoError(t, theirs.far.Close())
					require.Equal(t, io.EOF, readOf(ours, 1)())
				}
			}
			ours.Reset(7)
			ours.Reset(8)
			_, err = ours.Write([]byte("x"))
			require.Equal(t, &p2p.ResetError{Code: 7}, err)
			require.Equal(t, err, ours.CloseWrite())
			require.Equal(t, c.want, m.did(0))
		})
	}
}

func TestNothingUndoesAReset(t *testing.T) {
	accepted(t, func(t *testing.T, m *mockHost, ours p2p.Stream, theirs *mockStream) {
		ours.Watch()
		require.Equal(t, 1, theirs.offer(1))
		write := begin(func() error {
			_, err := ours.Write([]byte("x"))
			return err
		})
		ours.Reset(7)
		require.NoError(t, ours.SetWriteDeadline(time.Time{}))
		require.NoError(t, ours.SetReadDeadline(time.Time{}))
		require.Equal(t, &p2p.ResetError{Code: 7}, <-write)
		require.Equal(t, &p2p.ResetError{Code: 7}, readOf(ours, 1)(), "what was read ahead is lost")
		_, readErr := theirs.Read(make([]byte, 1))
		_, writeErr := theirs.Write([]byte("x"))
		require.True(t, os.IsTimeout(readErr) && os.IsTimeout(writeErr), "a call that was about to begin would block")
	})
}

func TestWhichResetMeansThatTheProtocolIsNotSpoken(t *testing.T) {
	for _, c := range []struct {
		code           network.StreamErrorCode
		listed         []protocol.ID
		answered, want bool
	}{
		{0x1001, nil, false, true},
		{0x1001, nil, true, false},
		{0, []protocol.ID{"/other"}, false, true},
		{0, []protocol.ID{"/other", mockProtocol}, false, false},
		{0, nil, false, false},
		{0x1002, []protocol.ID{"/other"}, false, false},
	} {
		onMock(t, ExclusiveHost, func(t *testing.T, m *mockHost) {
			m.listed = c.listed
			m.connect("a")
			s := m.open('a').(*stream)
			if c.answered {
				require.NoError(t, s.pump.hear())
			}
			s.raw.(*mockStream).resetWith(c.code)
			err := readOf(s, 1)()
			require.ErrorAs(t, err, new(*p2p.ResetError))
			require.Equal(t, c.want, errors.Is(err, ErrProtocol), c)
		})
	}
}
