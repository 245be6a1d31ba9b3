package libp2p_test

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"runtime"
	"testing"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/chainsync"
	"github.com/synodkit/synod/p2p/internal/measure"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/registry"
)

// BenchmarkHeaders is a header of 700 bytes over TCP and yamux, asked for ahead: beside one that is asked for when the one before has come, and beside the same frames
// pushed by hand, which are written and read through large buffers and not looked into (raw), or only hashed: without that nobody can tell which header it is. The other
// side of what is not measured waits for its window.
// The frames make no garbage and headers do, so it matters what the collector must look through, and how often: a process that holds nothing else is published beside one
// that holds 50,000 headers, 43 MB, as a node may.
func BenchmarkHeaders(b *testing.B) {
	headersID := chainsync.Protocol().ID()
	step := &chainsync.MsgRollForward{Header: chain.NewHeader(chain.Fields{Slot: 500, BlockNo: 7}, make([]byte, 600))}
	scope(b, func(ctx context.Context, s *registry.Scope) {
		x := newNode(b, s, libp2p.HostConfig{Key: key(1)}, libp2p.Config{})
		y := newNode(b, s, libp2p.HostConfig{Key: key(2)}, libp2p.Config{Protocols: []string{headersID}})
		id, err := x.Connect(ctx, y.addr)
		require.NoError(b, err)
		y.host.SetStreamHandler(rawID, func(st network.Stream) { push(st, p2ptest.FrameOf(step)) })
		var streams []p2p.Stream
		defer func() {
			for _, st := range streams {
				st.Reset(0)
			}
		}()
		ask := func() chainsync.InitiatorIdle {
			stream, err := x.Open(ctx, id, headersID)
			require.NoError(b, err)
			in, err := y.Accept(ctx)
			require.NoError(b, err)
			s.Go("server", func(ctx context.Context) error { _ = give(ctx, in.Stream, step); return nil })
			streams = append(streams, stream)
			idle, _ := chainsync.NewInitiator(ctx, p2p.Conn{Stream: stream})
			return idle
		}
		raw, err := x.host.NewStream(ctx, y.host.ID(), rawID)
		require.NoError(b, err)
		defer func() { _ = raw.Reset() }()
		ours, one, pushed := ahead(b, ask()), oneByOne(b, ask()), pull(b, raw)
		b.Run("peer=one", func(b *testing.B) { measure.Beside(b, 10_000, ours, one) })
		for _, held := range []int{0, 50_000} {
			heap := make([]*chain.Header, held)
			for i := range heap {
				heap[i], _ = chain.DecodeHeader(step.Header.Bytes())
			}
			b.Run(fmt.Sprintf("peer=raw/held=%d", held), func(b *testing.B) { measure.Beside(b, 50_000, ours, func() { pushed() }) })
			b.Run(fmt.Sprintf("peer=hashed/held=%d", held), func(b *testing.B) { measure.Beside(b, 50_000, ours, func() { chain.HashOf(pushed()) }) })
			runtime.KeepAlive(heap)
		}
	})
}

// push writes frames until the stream ends.
func push(st network.Stream, frame []byte) {
	for out := bufio.NewWriterSize(st, 32<<10); ; {
		if _, err := out.Write(frame); err != nil {
			_ = st.Reset()
			return
		}
	}
}

// pull reads one frame at each call.
func pull(b *testing.B, st network.Stream) func() []byte {
	in, buf := bufio.NewReaderSize(st, 32<<10), make([]byte, chain.HeaderBytesMax)
	return func() []byte {
		if _, err := io.ReadFull(in, buf[:4]); err != nil {
			b.Fatal(err)
		}
		frame := buf[:binary.BigEndian.Uint32(buf)]
		if _, err := io.ReadFull(in, frame); err != nil {
			b.Fatal(err)
		}
		return frame
	}
}

// give answers every request by the same step.
func give(ctx context.Context, stream p2p.Stream, step *chainsync.MsgRollForward) error {
	idle, _ := chainsync.NewResponder(ctx, p2p.Conn{Stream: stream})
	for {
		m, err := idle.Recv()
		if err != nil {
			return err
		}
		next, ok := m.(*chainsync.ResponderIdleRequestNext)
		if !ok {
			return nil
		}
		if idle, err = next.Next.RollForward(step); err != nil {
			return err
		}
	}
}

func oneByOne(b *testing.B, idle chainsync.InitiatorIdle) func() {
	return func() {
		can, err := idle.RequestNext()
		require.NoError(b, err)
		m, err := can.Recv()
		require.NoError(b, err)
		idle = m.(*chainsync.InitiatorCanAwaitRollForward).Next
	}
}

func ahead(b *testing.B, idle chainsync.InitiatorIdle) func() {
	pipe := idle.Pipeline()
	return func() {
		var err error
		for pipe.Room() {
			if pipe, err = pipe.RequestNext(); err != nil {
				b.Fatal(err)
			}
		}
		m, err := pipe.Recv()
		if err != nil {
			b.Fatal(err)
		}
		pipe = m.(*chainsync.InitiatorIdlePipelineRollForward).Next
	}
}
