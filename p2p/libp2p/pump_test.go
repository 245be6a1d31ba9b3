package libp2p

import (
	"context"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/p2p/muxer/yamux"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// bareStream is a network.Stream without a swarm.
type bareStream struct {
	network.MuxedStream
	swarmMethods
}

// swarmMethods nests the interface, so that the methods of MuxedStream take precedence.
type swarmMethods struct{ network.Stream }

func (bareStream) Conn() network.Conn { return openConn{} }

type openConn struct{ network.Conn }

func (openConn) IsClosed() bool { return false }

// congested is a connection that writes nothing until cleared is closed.
type congested struct {
	net.Conn
	cleared <-chan struct{}
}

func (c congested) Write(p []byte) (int, error) {
	<-c.cleared
	return c.Conn.Write(p)
}

// yamuxStreams runs f in a bubble, with our end of a stream and the peer's. Our side of the
// connection writes nothing for the given time.
func yamuxStreams(t *testing.T, stall time.Duration, f func(t *testing.T, ours *stream, theirs network.MuxedStream)) {
	synctest.Test(t, func(t *testing.T) {
		a, b := net.Pipe()
		cleared := make(chan struct{})
		time.AfterFunc(stall, func() { close(cleared) })
		server, err := yamux.DefaultTransport.NewConn(congested{a, cleared}, true, nil)
		require.NoError(t, err)
		defer server.Close()
		client, err := yamux.DefaultTransport.NewConn(b, false, nil)
		require.NoError(t, err)
		defer client.Close()
		theirs, err := client.OpenStream(context.Background())
		require.NoError(t, err)
		raw, err := server.AcceptStream()
		require.NoError(t, err)
		ours := &stream{raw: bareStream{MuxedStream: raw}, link: &link{forgets: true}, ended: stm.NewVar[error](nil)}
		ours.pump.init(ours, answer{})
		defer func() { <-cleared }() // Close holds a mutex while it waits for Write, which stops the clock
		f(t, ours, theirs)
	})
}

func TestWindowUpdateOutlastsTheReadDeadline(t *testing.T) {
	yamuxStreams(t, 3*time.Second, func(t *testing.T, ours *stream, theirs network.MuxedStream) {
		const window = 256 << 10
		go func() { _, _ = theirs.Write(make([]byte, 2*window)) }()
		go func() { // fills yamux's send queue
			for range 100 {
				_, _ = ours.Write([]byte{0})
			}
		}()
		synctest.Wait()
		all := make([]byte, 2*window)
		require.NoError(t, ours.SetReadDeadline(time.Now().Add(2*time.Second)))
		n, _ := io.ReadFull(ours, all) // the deadline passes during the congestion
		require.NoError(t, ours.SetReadDeadline(time.Now().Add(time.Minute)))
		_, err := io.ReadFull(ours, all[n:])
		require.NoError(t, err)
	})
}

// A pipelined request that the pump has read ahead must not keep a waiting server from seeing that
// its client has left.
func TestReadAheadDoesNotHideAReset(t *testing.T) {
	yamuxStreams(t, 0, func(t *testing.T, ours *stream, theirs network.MuxedStream) {
		ours.pump.wanted, ours.pump.started = true, true
		go func() { _ = ours.pump.run(context.Background()) }()
		_, err := theirs.Write([]byte("request"))
		require.NoError(t, err)
		synctest.Wait()
		require.NoError(t, theirs.ResetWithError(network.StreamErrorCode(p2p.CodeShutdown)))
		synctest.Wait()
		require.Equal(t, &p2p.ResetError{Code: p2p.CodeShutdown, Remote: true}, ours.ended.Load(context.Background()))
	})
}

// A peer that always has bytes ready must not outlast a deadline.
func TestPassedDeadlineIsToldOnceAfterTheBytesThatWereThere(t *testing.T) {
	yamuxStreams(t, 0, func(t *testing.T, ours *stream, theirs network.MuxedStream) {
		_, err := theirs.Write([]byte("abcd"))
		require.NoError(t, err)
		synctest.Wait()
		read := readOf(ours, 1)
		require.NoError(t, ours.SetReadDeadline(time.Now()))
		require.NoError(t, read())
		require.ErrorIs(t, read(), os.ErrDeadlineExceeded)
		require.NoError(t, read())
		require.NoError(t, ours.SetReadDeadline(time.Now().Add(time.Second)))
		require.NoError(t, read())
		require.NoError(t, read())
	})
}

func TestLookSeesOnlyAWatchedEndAndDisturbsNoReader(t *testing.T) {
	yamuxStreams(t, 0, func(t *testing.T, ours *stream, theirs network.MuxedStream) {
		ours.link.ends = new(ends)
		ours.Watch()
		read := begin(readOf(ours, 1))
		ours.look()
		_, err := theirs.Write([]byte("ab"))
		require.NoError(t, err)
		require.NoError(t, <-read)
		require.NoError(t, readOf(ours, 1)())
		require.NoError(t, theirs.CloseWrite())
		synctest.Wait()
		ours.look()
		require.NoError(t, ours.ended.Load(t.Context()))
		ours.Watch()
		require.Equal(t, io.EOF, ours.ended.Load(t.Context()))
	})
}

func TestPumpOverTCPEndsWithTheAnswerAndSeesAnEndBehindIt(t *testing.T) {
	for _, want := range []error{nil, io.EOF} {
		yamuxStreams(t, 0, func(t *testing.T, ours *stream, theirs network.MuxedStream) {
			hello, expect := propose(mockProtocol)
			ours.link.ends, ours.pump.answer, ours.pump.wanted = new(ends), expect, true
			ours.look()
			_, err := theirs.Write(hello)
			require.NoError(t, err)
			if want != nil {
				require.NoError(t, theirs.CloseWrite())
			}
			synctest.Wait()
			require.NoError(t, ours.pump.run(t.Context()))
			require.Equal(t, want, ours.ended.Load(t.Context()))
		})
	}
}
