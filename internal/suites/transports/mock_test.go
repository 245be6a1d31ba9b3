package transports_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// The mock writes the frames of an endpoint by hand, as p2p/request/PROTOCOL.md gives them.
const (
	tagQuestion = iota
	tagAnswer
	tagFailure
	tagPart
	tagCancel
	tagReady

	partBytes  = 32_000
	blobBytes  = 100_000 // the limit of questions and answers
	blobsCalls = "/synod/blob/calls/1"
)

var emptyBlob = []byte{0x40} // in CBOR

func rawFrame(tag byte, number uint64, rest ...byte) []byte {
	b := append(binary.BigEndian.AppendUint32(nil, uint32(9+len(rest))), tag)
	return append(binary.BigEndian.AppendUint64(b, number), rest...)
}

// firstFrame begins a message of a size with some data.
func firstFrame(tag byte, number uint64, size int, data []byte) []byte {
	return rawFrame(tag, number, append(binary.BigEndian.AppendUint32(nil, uint32(size)), data...)...)
}

func readFrame(s p2p.Stream) (tag byte, number uint64, rest []byte, err error) {
	var length [4]byte
	if _, err := io.ReadFull(s, length[:]); err != nil {
		return 0, 0, nil, err
	}
	body := make([]byte, binary.BigEndian.Uint32(length[:]))
	if _, err := io.ReadFull(s, body); err != nil {
		return 0, 0, nil, err
	}
	return body[0], binary.BigEndian.Uint64(body[1:]), body[9:], nil
}

func writeFrames(s p2p.Stream, frames ...[]byte) error {
	_, err := s.Write(slices.Concat(frames...))
	return err
}

// mocked is an endpoint on a, whose replies wait for their contexts, and a mock on b.
type mocked struct {
	pair
	endpoint  *request.Endpoint[[]byte, []byte]
	violation stm.Var[*p2p.Violation] // the first that a has reported
	replies   stm.Var[int]            // that have begun
}

// againstMock runs a script on every network, and also over QUIC on real sockets.
func againstMock(t *testing.T, within time.Duration, run func(context.Context, *mocked) error) {
	s := script{protocols: []string{blobsCalls}, run: func(ctx context.Context, p pair) error {
		m := &mocked{pair: p}
		if err := m.start(ctx, within); err != nil {
			return err
		}
		return run(ctx, m)
	}}
	t.Parallel()
	for _, k := range []kind{simulator, tcp, quic} {
		t.Run(k.name, func(t *testing.T) { k.play(t, s) })
	}
	t.Run("QUIC on loopback", func(t *testing.T) {
		t.Parallel()
		require.ErrorIs(t, registry.Run(t.Context(), func(ctx context.Context, scope *registry.Scope) error {
			p := pair{kind: quic, scope: scope}
			if err := p.bind(s, func(int, *libp2p.HostConfig) {}); err != nil {
				return err
			}
			if err := s.run(ctx, p); err != nil {
				return err
			}
			return errOver
		}), errOver)
	})
}

func (m *mocked) start(ctx context.Context, within time.Duration) (err error) {
	kind := request.Kind[[]byte, []byte]{Name: "blob", Version: 1, QuestionBytes: blobBytes, AnswerBytes: blobBytes, Within: within}
	m.endpoint, err = request.NewEndpoint(ctx, m.scope, m.a, kind, func(ctx context.Context, _ p2p.PeerID, _ []byte) ([]byte, error) {
		increment(ctx, &m.replies)
		return nil, await(ctx, "the end of the reply's context", func(*stm.Tx) bool { return false })
	})
	if err != nil {
		return err
	}
	tracer := func(ctx context.Context, f mesh.Failed) {
		var v *p2p.Violation
		if errors.As(f.Err, &v) && m.violation.Load(ctx) == nil {
			m.violation.Store(ctx, v)
		}
	}
	m.scope.Go("mesh", func(ctx context.Context) error {
		return mesh.Run(ctx, mesh.Config{Network: m.a, Sessions: []mesh.Session{m.endpoint.Session()}, Tracer: tracer})
	})
	_, err = m.b.Connect(ctx, m.addrOfA)
	return err
}

// serve accepts the stream of a, and passes the number of each question to answer.
func (m *mocked) serve(ctx context.Context, answer func(number uint64) []byte) error {
	in, err := m.b.Accept(ctx)
	if err != nil {
		return err
	}
	m.scope.Go("mock", func(context.Context) error {
		defer in.Stream.Reset(p2p.CodeShutdown)
		for {
			tag, number, _, err := readFrame(in.Stream)
			if err != nil {
				return nil // a has ended the stream
			}
			if tag == tagQuestion {
				_ = writeFrames(in.Stream, answer(number)) // the next read fails too
			}
		}
	})
	return writeFrames(in.Stream, rawFrame(tagReady, 0))
}

// open returns a stream to a, once that is ready for questions.
func (m *mocked) open(ctx context.Context) (p2p.Stream, error) {
	s, err := m.b.Open(ctx, m.a.Self(), blobsCalls)
	if err != nil {
		return nil, err
	}
	tag, _, _, err := readFrame(s)
	if err == nil && tag != tagReady {
		err = fmt.Errorf("the first frame has the tag %d", tag)
	}
	return s, err
}

func (m *mocked) call(ctx context.Context) error {
	_, err := m.endpoint.Call(ctx, m.b.Self(), []byte{})
	return err
}

// blames waits until a has reported a violation of the mock.
func (m *mocked) blames(ctx context.Context, want p2p.ViolationKind) error {
	if err := await(ctx, "a violation", func(tx *stm.Tx) bool { return m.violation.Get(tx) != nil }); err != nil {
		return err
	}
	if v := m.violation.Load(ctx); v.Kind != want || v.Peer != m.b.Self() || v.Protocol != "blob" {
		return fmt.Errorf("want the violation %q, got: %v", want, v)
	}
	return nil
}
