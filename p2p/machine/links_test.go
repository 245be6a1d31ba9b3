package machine_test

import (
	"bytes"
	"context"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/machine"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/stm"
)

const scriptedID = "/synod/scripted/1"

// The tags on the wire.
const (
	tagMessage = iota
	tagDone
	tagPart
)

// watched is a network that counts dials and notes the descriptions of messages. Open may be replaced.
type watched struct {
	p2p.Network
	open      func(ctx context.Context) error
	dials     int
	described []string
}

func (r *rig) watch() *watched {
	n := &watched{Network: r.config.Network}
	r.config.Network = n
	return n
}

func (n *watched) Connect(ctx context.Context, address string) (p2p.PeerID, error) {
	n.dials++
	return n.Network.Connect(ctx, address)
}

func (n *watched) Open(ctx context.Context, peer p2p.PeerID, protocol string) (p2p.Stream, error) {
	if n.open != nil {
		return nil, n.open(ctx)
	}
	stream, err := n.Network.Open(ctx, peer, protocol)
	return describing{stream, n}, err
}

type describing struct {
	p2p.Stream
	network *watched
}

func (s describing) Describe(body []byte) {
	s.network.described = append(s.network.described, string(body))
}

func TestMessagesShareOneStreamAndLongOnesGoInParts(t *testing.T) {
	withRig(t, func(r *rig) {
		network := r.watch()
		r.start()
		full := bytes.Repeat([]byte{'x'}, 32<<10)
		longer := append(slices.Clone(full), 'y')
		r.send("b", full)
		r.send("b", longer)
		in, err := r.b.Accept(r.ctx)
		r.NoError(err)
		r.Equal([]string{scriptedID, scriptedID}, []string{in.Protocol, machine.ProtocolID("scripted")})
		want := slices.Concat(p2ptest.Frame(tagMessage, full...), p2ptest.Frame(tagPart, full...), p2ptest.Frame(tagMessage, 'y'))
		got := make([]byte, len(want))
		r.NoError(in.Stream.SetReadDeadline(env.Now(r.ctx).Add(time.Second)))
		_, err = io.ReadFull(in.Stream, got)
		r.NoError(err)
		r.True(bytes.Equal(want, got))
		r.True(slices.Equal([]string{string(full), string(longer)}, network.described))

		r.open(scriptedID, p2ptest.Frame(tagMessage))
		r.task.Cancel(nil)
		r.sleep(time.Second)
		r.Empty(r.dropped, "a stop is no loss")
	})
}

func TestIgnoredMessageIsReportedWithItsSender(t *testing.T) {
	withRig(t, func(r *rig) {
		r.start()
		r.open(machine.ProtocolID(r.config.Name), p2ptest.Frame(0, []byte("bad")...))
		r.reported("b", "broke")
	})
}

func TestMessageToItselfIsACopy(t *testing.T) {
	withRig(t, func(r *rig) {
		r.start()
		body := []byte("mine")
		r.send("a", body, []byte("bad"), body)
		r.reported("a", "broke")
		r.Equal([]p2p.PeerID{"a", "a"}, r.senders)
		clear(r.received[0])
		r.Equal("mine", string(body))
	})
}

func TestLossesOnTheWayOutAreReportedWithTheirCause(t *testing.T) {
	withRig(t, func(r *rig) {
		network := r.watch()
		r.start()
		network.open = func(context.Context) error { return errBroke }
		r.send("stranger", nil)
		r.reported("stranger", "does not know the peer")
		r.send("b", nil)
		r.reported("b", "broke")
		r.Zero(network.dials, "only a lost connection is dialled")

		network.open = nil
		r.book["c"] = "b"
		r.send("c", nil)
		r.reported("c", "b is the address of b, not of c")
		r.send("c", nil)
		r.sleep(98 * time.Millisecond)
		r.Empty(r.dropped, "a peer is dialled at most once per tick")
		delete(r.book, "c")
		r.sleep(time.Millisecond)
		r.reported("c", "does not know the peer")
	})
}

func TestInboundStreamsAreEndedAndReportedWithTheirCause(t *testing.T) {
	withRig(t, func(r *rig) {
		r.config.MessageBytesMax, r.config.Tick = 3, time.Hour
		r.start()
		r.sleep(time.Millisecond) // a stream from before the start waits for parts that start beside the machine
		ended := func(stream p2p.Stream) error {
			gone, err := stm.Query(r.ctx, stream.Gone)
			r.NoError(err)
			return gone
		}
		refused := &p2p.ResetError{Code: p2p.CodeViolation, Remote: true}
		r.Equal(refused, ended(r.open("/other", nil)))
		r.reported("b", "unknown peer or protocol")
		r.Equal(io.EOF, ended(r.open(scriptedID, p2ptest.Frame(tagDone))))
		r.sleep(2 * time.Second)
		r.Empty(r.dropped, "an end in order is no loss")
		r.open(scriptedID, slices.Concat(p2ptest.Frame(tagPart, 1, 2), p2ptest.Frame(tagPart, 3, 4)))
		r.sleep(2 * time.Second)
		r.reported("b", "at least 4 bytes")

		stream := r.open(scriptedID, slices.Concat(p2ptest.Frame(tagPart, 1, 2), p2ptest.Frame(tagMessage, 3)))
		r.sleep(48 * time.Hour)
		r.Empty(r.dropped, "a sender may rest")
		delete(r.book, "b")
		_, err := stream.Write(p2ptest.Frame(tagMessage, 4))
		r.NoError(err)
		r.sleep(2 * time.Second)
		r.reported("b", "does not know the peer")
		r.Equal(refused, ended(r.open(scriptedID, nil)))
		r.reported("b", "unknown peer or protocol")
		r.Equal([][]byte{{1, 2, 3}}, r.received)
		r.Equal([]p2p.PeerID{"b"}, r.senders)
	})
}

func TestQueueOfAPeerIsBoundedByCountAndBytesAgainAndAgain(t *testing.T) {
	withRig(t, func(r *rig) {
		r.config.MessageBytesMax = 10
		r.watch().open = func(ctx context.Context) error { return env.Sleep(ctx, time.Hour) }
		r.start()
		r.send("b", nil) // the peer's task takes it, and hangs
		fourFull := slices.Repeat([][]byte{make([]byte, 10)}, 4)
		for _, filling := range [][][]byte{fourFull, make([][]byte, 1024), fourFull} {
			r.send("b", filling...)
			r.Empty(r.dropped)
			r.send("b", []byte{1})
			r.reported("b", "queue is full")
			r.sleep(9900 * time.Millisecond)
			r.Empty(r.dropped, "a dial has 10 s")
			r.sleep(200 * time.Millisecond)
			r.reported("b", context.DeadlineExceeded.Error())
		}
	})
}

func TestFullInboxHoldsTheSenderBackAndLosesNothing(t *testing.T) {
	withRig(t, func(r *rig) {
		r.config.MessageBytesMax = 1
		r.start()
		var frames, want []byte
		for i := range byte(10) {
			frames = append(frames, p2ptest.Frame(tagMessage, i)...)
			want = append(want, i)
		}
		r.NoError(r.runner.Do(r.ctx, func() error {
			r.open(scriptedID, frames)
			return nil
		}))
		r.sleep(time.Millisecond)
		r.Equal(want, slices.Concat(r.received...))
	})
}
