package statesync

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
)

// opened is a source whose state is an io.Closer.
type opened struct {
	io.Reader
	bytes    uint64
	open     func(ctx context.Context) error // may be nil
	closeErr error
	closes   int
}

func (o *opened) Close() error {
	o.closes++
	return o.closeErr
}

func (o *opened) OpenSnapshot(ctx context.Context, _ int) (snap chain.Snapshot, err error) {
	if o.open != nil {
		err = o.open(ctx)
	}
	all := blocks(2)
	return chain.Snapshot{After: all[0], Headers: []*chain.Header{all[1].Header}, Bytes: o.bytes, State: o}, err
}

// serveFor runs Serve for at most a time, for a client that asks some times. The client hears all, and then ends the session.
func serveFor(t *testing.T, src Source, limit time.Duration, requests int) (heard int, served error) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		a, b := p2ptest.Pipe(ctx)
		return registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
			scope.Go("server", func(ctx context.Context) error {
				ctx, cancel := env.WithTimeout(ctx, limit)
				defer cancel()
				served = Serve(ctx, p2p.Conn{Stream: b}, src)
				return nil
			})
			patient := Protocol()
			for i := range patient.States[:4] {
				patient.States[i].Timeout = table.Forever
			}
			s := p2p.NewSession(ctx, patient, table.Initiator, p2p.Conn{Stream: a})
			for range requests {
				require.NoError(t, s.Send(&MsgGetSnapshot{Depth: 1}))
				for s.State() != stateIdle {
					if _, err := s.Recv(); err != nil {
						_ = s.Close(time.Second) // the server's error is the result
						return nil
					}
					heard++
				}
			}
			return errors.Join(s.Send(&MsgDone{}), s.Close(time.Second))
		})
	}).Err)
	return heard, served
}

func TestStateIsClosedAfterEachUse(t *testing.T) {
	cancelled := func(ctx context.Context) error {
		_ = env.Sleep(ctx, 2*time.Hour) // the snapshot opens all the same
		return nil
	}
	state := func(text string) io.Reader { return iotest.OneByteReader(bytes.NewReader([]byte(text))) }
	for name, c := range map[string]struct {
		src    opened
		closes int
		want   error
	}{
		"two transfers":      {opened{Reader: state("one,two,")}, 2, nil},
		"a state that ends":  {opened{Reader: state("")}, 1, io.ErrUnexpectedEOF},
		"a failed read":      {opened{Reader: iotest.ErrReader(errWrong)}, 1, errWrong},
		"a failed Close":     {opened{Reader: state("one,"), closeErr: errWrong}, 1, errWrong},
		"a stop as it opens": {opened{Reader: state("one,"), open: cancelled}, 1, context.DeadlineExceeded},
	} {
		c.src.bytes = 4
		_, served := serveFor(t, &c.src, time.Hour, 2)
		require.ErrorIs(t, served, c.want, name)
		require.Equal(t, c.closes, c.src.closes, name)
	}
}

func TestWhatPrecedesAFailedReadStillArrives(t *testing.T) {
	heard, served := serveFor(t, &opened{Reader: iotest.ErrReader(errWrong), bytes: 4}, time.Hour, 1)
	require.ErrorIs(t, served, errWrong)
	require.Equal(t, 3, heard, "the block, its header and the state's size")
}

func TestCancelledSearchIsNotAnsweredAsNone(t *testing.T) {
	heard, served := serveFor(t, &opened{open: func(ctx context.Context) error {
		return errors.Join(errWrong, env.Sleep(ctx, time.Hour))
	}}, time.Second, 1)
	require.Zero(t, heard)
	require.ErrorIs(t, served, errWrong)
}

type readerFunc func(p []byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

// An open snapshot may hold up pruning, so the server allows twice the client's limit and no more.
func TestServerGivesUpASlowTransfer(t *testing.T) {
	for late, want := range map[time.Duration]error{0: nil, 1: ErrSlow} {
		src := &opened{bytes: ChunkBytesMax + 1}
		src.open = func(ctx context.Context) error {
			wait := 2*(time.Minute+time.Second) + late
			src.Reader = readerFunc(func(p []byte) (int, error) {
				err := env.Sleep(ctx, wait)
				wait = 0
				return len(p), err
			})
			return nil
		}
		_, served := serveFor(t, src, time.Hour, 1)
		require.ErrorIs(t, served, want)
		require.Equal(t, 1, src.closes)
	}
}

func TestServeWaitsFiveSecondsForThePeersEnd(t *testing.T) {
	report := sim.Run(1, func(ctx context.Context) error {
		mine, theirs := p2ptest.Pipe(ctx)
		_, err := theirs.Write(p2ptest.FrameOf(&MsgDone{}))
		return errors.Join(err, Serve(ctx, p2p.Conn{Stream: mine}, nil))
	})
	require.ErrorIs(t, report.Err, os.ErrDeadlineExceeded)
	require.Equal(t, 5*time.Second, report.Elapsed)
}
