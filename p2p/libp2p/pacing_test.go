package libp2p

import (
	"bytes"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/stretchr/testify/require"
)

// bottomless is a stream that takes everything at once, as yamux does within a window.
type bottomless struct{ network.MuxedStream }

func (bottomless) Write(p []byte) (int, error)      { return len(p), nil }
func (bottomless) SetWriteDeadline(time.Time) error { return nil }

func TestLongWriteWaitsASecondAtMostForEachPiece(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		go func() { _, _ = io.Copy(io.Discard, far) }()
		e := &ends{Conn: near, outlet: newOutlet()}
		s := &outStream{MuxedStream: bottomless{}, outlet: e.outlet}
		waits := func(bytes int, meanwhile func()) time.Duration {
			began := time.Now()
			written := begin(func() error {
				_, err := s.Write(make([]byte, bytes))
				return err
			})
			meanwhile()
			require.NoError(t, <-written)
			return time.Since(began)
		}
		sends := func(kind byte, bytes int) func() {
			return func() { _, _ = e.Write(append([]byte{0, kind, 11: 0}, make([]byte, bytes)...)) }
		}
		require.Zero(t, waits(32<<10, func() {}))
		require.Zero(t, waits(4<<10, func() {}), "a short one never waits")
		require.Equal(t, time.Second, waits(4<<10+1, sends(data, 4<<10)), "32 KiB are still queued")
		require.Equal(t, time.Second, waits(5<<10, sends(goAway, 32<<10)), "only data counts")
		require.Zero(t, waits(5<<10, sends(data, 10<<10)))
		for _, by := range []time.Time{{}, time.Now().Add(time.Hour)} {
			require.NoError(t, s.SetWriteDeadline(longAgo()))
			require.NoError(t, s.SetWriteDeadline(by))
			require.Equal(t, 2*time.Second, waits(48<<10, func() {}))
		}
		require.Zero(t, waits(100<<10, func() { _ = e.Close() }))
	})
}

func TestSubscribersLearnOfAnEndOnceItsFrameIsOver(t *testing.T) {
	frame := []byte{0, data, 0, fin, 11: 2, 13: 0}
	e := &ends{Conn: pieces{from: bytes.NewReader(bytes.Repeat(frame, 3))}}
	told := ""
	cancel := e.subscribe(func() { told += "a" })
	e.subscribe(func() { told += "b" })
	for _, step := range []struct {
		bytes int
		want  string
	}{{12, ""}, {1, ""}, {3, ""}, {12, ""}, {14, "ab"}} { // the third read ends within the next frame's head
		_, err := e.Read(make([]byte, step.bytes))
		require.NoError(t, err)
		require.Equal(t, step.want, told)
	}
	cancel()
	_, _ = e.Read(make([]byte, 1))
	require.Equal(t, "abb", told)
	e.follow(append(frame, 0, data, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0))
	_, _ = e.Read(nil)
	require.Equal(t, "abbb", told, "a later frame hides no end")
}

func TestPartingWaitsASecondUnlessThePeerPartsToo(t *testing.T) {
	for _, parts := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			e := &ends{Conn: near, outlet: newOutlet()}
			began := time.Now()
			closed := begin(func() error { return muxed{closer{e: e}, e}.CloseWithError(1) })
			want := time.Second
			if parts {
				_, _ = far.Write([]byte{0, goAway, 11: 0})
				want = 0
			}
			require.NoError(t, <-closed)
			require.Equal(t, want, time.Since(began))
		})
	}
}

// closer closes its connection at once, as yamux does when it has given the reason.
type closer struct {
	network.MuxedConn
	e *ends
}

func (c closer) CloseWithError(network.ConnErrorCode) error { return c.e.Close() }

func TestYielderCountsAnewAfterEachYield(t *testing.T) {
	var y yielder
	for _, step := range [][2]int{{30 << 10, 30 << 10}, {30<<10 - 1, 60<<10 - 1}, {1, 0}} {
		y.moved(step[0])
		require.Equal(t, step[1], y.bytes)
	}
}
