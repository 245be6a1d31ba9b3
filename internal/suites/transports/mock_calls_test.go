package transports_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// lie is what a mock sends, and the violation that it is.
type lie struct {
	frames [][]byte
	want   p2p.ViolationKind
}

func TestEndpointReportsALyingServer(t *testing.T) {
	long := firstFrame(tagAnswer, 1, blobBytes, make([]byte, partBytes))
	for name, l := range map[string]lie{
		"unknown number":  {[][]byte{firstFrame(tagAnswer, 2, 1, emptyBlob)}, p2p.Invalid},
		"two answers":     {[][]byte{long, long}, p2p.Invalid},
		"oversize answer": {[][]byte{firstFrame(tagAnswer, 1, 16<<20, make([]byte, partBytes))}, p2p.Oversize},
		"stray part":      {[][]byte{rawFrame(tagPart, 1, 0)}, p2p.Invalid},
		"tiny part":       {[][]byte{long, rawFrame(tagPart, 1, 0)}, p2p.Invalid},
		"wrong size":      {[][]byte{firstFrame(tagAnswer, 1, 2, emptyBlob)}, p2p.Garbage},
		"second Ready":    {[][]byte{rawFrame(tagReady, 0)}, p2p.Invalid},
		"question":        {[][]byte{firstFrame(tagQuestion, 1, 1, emptyBlob)}, p2p.WrongTag},
	} {
		t.Run(name, func(t *testing.T) {
			againstMock(t, patience, func(ctx context.Context, m *mocked) error {
				if err := m.serve(ctx, func(uint64) []byte { return slices.Concat(l.frames...) }); err != nil {
					return err
				}
				if err := m.call(ctx); err == nil || errors.Is(err, request.ErrNotSent) {
					return fmt.Errorf("the call returns %v", err)
				}
				return m.blames(ctx, l.want)
			})
		})
	}
}

func TestEndpointReportsALyingClient(t *testing.T) {
	question := firstFrame(tagQuestion, 1, 1, emptyBlob)
	for name, l := range map[string]lie{
		"open number":       {[][]byte{question, question}, p2p.Invalid},
		"number 0":          {[][]byte{firstFrame(tagQuestion, 0, 1, emptyBlob)}, p2p.Invalid},
		"oversize question": {[][]byte{firstFrame(tagQuestion, 1, 16<<20, make([]byte, partBytes))}, p2p.Oversize},
		"stray part":        {[][]byte{question, rawFrame(tagPart, 1, 0)}, p2p.Invalid},
		"answer":            {[][]byte{firstFrame(tagAnswer, 1, 1, emptyBlob)}, p2p.WrongTag},
	} {
		t.Run(name, func(t *testing.T) {
			againstMock(t, patience, func(ctx context.Context, m *mocked) error {
				s, err := m.open(ctx)
				if err != nil {
					return err
				}
				_ = writeFrames(s, l.frames...) // a may reset the stream before the end
				return m.blames(ctx, l.want)
			})
		})
	}
}

func TestEndpointStopsAGreedyClientAtItsLimit(t *testing.T) {
	againstMock(t, patience, func(ctx context.Context, m *mocked) error {
		s, err := m.open(ctx)
		if err != nil {
			return err
		}
		ask := func(number uint64) error { return writeFrames(s, firstFrame(tagQuestion, number, 1, emptyBlob)) }
		for number := range uint64(callsMax) {
			if err := ask(number + 1); err != nil {
				return err
			}
		}
		// The final frame of a cancelled call frees its place, and nothing answers an unknown number.
		if err := writeFrames(s, rawFrame(tagCancel, 1000), rawFrame(tagCancel, 7)); err != nil {
			return err
		}
		if tag, number, code, err := readFrame(s); tag != tagFailure || number != 7 || !slices.Equal(code, []byte{6}) {
			return fmt.Errorf("after a Cancel come the tag %d, the number %d and %x: %v", tag, number, code, err)
		}
		if err := ask(callsMax + 1); err != nil {
			return err
		}
		if err := await(ctx, "the replies", func(tx *stm.Tx) bool { return m.replies.Get(tx) == callsMax+1 }); err != nil {
			return err
		}
		_ = ask(callsMax + 2) // a may reset the stream before the end
		if err := m.blames(ctx, p2p.Invalid); err != nil {
			return err
		}
		if n := m.replies.Load(ctx); n != callsMax+1 {
			return fmt.Errorf("%d replies have begun", n)
		}
		return nil
	})
}

func TestEndpointReportsASilentServer(t *testing.T) {
	againstMock(t, 2*time.Second, func(ctx context.Context, m *mocked) error {
		if err := m.serve(ctx, func(uint64) []byte { return nil }); err != nil {
			return err
		}
		err := m.call(ctx)
		for errors.Is(err, request.ErrNotSent) && ctx.Err() == nil { // the machine has stalled
			err = m.call(ctx)
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return fmt.Errorf("the call returns %v", err)
		}
		return m.blames(ctx, p2p.Timeout)
	})
}

// The mock never ends its first call, and answers the others at once.
func TestLateCallOfASlowServerFailsAlone(t *testing.T) {
	const within = 2 * time.Second
	againstMock(t, within, func(ctx context.Context, m *mocked) error {
		var asked stm.Var[bool]
		err := m.serve(ctx, func(number uint64) []byte {
			if number == 1 {
				asked.Store(ctx, true)
				return nil
			}
			return firstFrame(tagAnswer, number, 1, emptyBlob)
		})
		if err != nil {
			return err
		}
		late := registry.Fork(m.scope, "late", func(ctx context.Context) (error, error) { return m.call(ctx), nil })
		if err := await(ctx, "the first question", asked.Get); err != nil {
			return err
		}
		for end := env.Now(ctx).Add(2 * within); env.Now(ctx).Before(end); {
			if err := errors.Join(m.call(ctx), env.Sleep(ctx, 20*time.Millisecond)); err != nil {
				return err
			}
		}
		if err, _ := late.Wait(ctx); !errors.Is(err, os.ErrDeadlineExceeded) {
			return fmt.Errorf("the late call returns %v", err)
		}
		if v := m.violation.Load(ctx); v != nil {
			return v
		}
		return nil
	})
}

// Questions and answers exceed the windows of the stream in both directions at once.
func TestLargeCallsArriveWhole(t *testing.T) {
	kind := request.Kind[[]byte, []byte]{Name: "blob", Version: 1, QuestionBytes: 2 << 20, AnswerBytes: 2 << 20, Within: patience}
	onEveryNetwork(t, func() script {
		return script{protocols: []string{kind.Protocol().ID()}, run: func(ctx context.Context, p pair) error {
			e, err := p.echoes(ctx, kind)
			if err != nil {
				return err
			}
			return registry.Run(ctx, func(_ context.Context, s *registry.Scope) error {
				for _, size := range []int{1, partBytes - 3, partBytes - 2, 2*partBytes - 3, 1 << 20, 1<<20 + 1} { // CBOR adds 3 bytes
					s.Go("call", func(ctx context.Context) error {
						question := make([]byte, size)
						for i := range question {
							question[i] = byte((i + size) % 251)
						}
						answer, err := e.Call(ctx, p.a.Self(), question)
						if err != nil || !slices.Equal(answer, question) {
							return fmt.Errorf("a question of %d bytes gets %d others: %v", size, len(answer), err)
						}
						return nil
					})
				}
				return nil
			})
		}}
	})
}

// echoes runs an endpoint on each network, and returns that of b.
func (p pair) echoes(ctx context.Context, kind request.Kind[[]byte, []byte]) (e *request.Endpoint[[]byte, []byte], err error) {
	for _, config := range []mesh.Config{{Network: p.a}, {Network: p.b, Dial: []string{p.addrOfA}}} {
		e, err = request.NewEndpoint(ctx, p.scope, config.Network, kind, func(_ context.Context, _ p2p.PeerID, q []byte) ([]byte, error) { return q, nil })
		if err != nil {
			return nil, err
		}
		config.Sessions = []mesh.Session{e.Session()}
		p.scope.Go("mesh", func(ctx context.Context) error { return mesh.Run(ctx, config) })
	}
	return e, nil
}
