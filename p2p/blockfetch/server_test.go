package blockfetch

import (
	"context"
	"errors"
	"iter"
	"os"
	"testing"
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

// sourceFunc is a Source that ignores the range.
type sourceFunc func(ctx context.Context, yield func(chain.Block, error) bool)

func (f sourceFunc) Range(ctx context.Context, _, _ chain.Point) iter.Seq2[chain.Block, error] {
	return func(yield func(chain.Block, error) bool) { f(ctx, yield) }
}

// requestOnce asks src for a range, and says ClientDone after a whole answer.
func requestOnce(t *testing.T, src Source, limit time.Duration) (heard []table.Message, served error) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		a, b := p2ptest.Pipe(ctx)
		return registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
			scope.Go("server", func(ctx context.Context) error {
				ctx, cancel := env.WithTimeout(ctx, limit)
				defer cancel()
				served = Serve(ctx, p2p.Conn{Stream: b}, src)
				return nil
			})
			s := p2p.NewSession(ctx, Protocol(), table.Initiator, p2p.Conn{Stream: a})
			require.NoError(t, s.Send(&MsgRequestRange{}))
			for s.State() != stateIdle {
				m, err := s.Recv()
				if err != nil {
					return nil
				}
				heard = append(heard, m)
			}
			return errors.Join(s.Send(&MsgClientDone{}), s.Close(time.Second))
		})
	}).Err)
	return heard, served
}

func TestServeDeclinesWhatItsSourceLacks(t *testing.T) {
	empty := sourceFunc(func(context.Context, func(chain.Block, error) bool) {})
	for _, src := range []Source{source(nil), empty} {
		heard, served := requestOnce(t, src, time.Hour)
		require.NoError(t, served)
		require.Equal(t, []table.Message{&MsgNoBlocks{}}, heard)
	}
}

func TestServeStopsReadingItsSourceWhenItEnds(t *testing.T) {
	failing := sourceFunc(func(ctx context.Context, yield func(chain.Block, error) bool) {
		yield(chain.Block{}, errors.Join(errNotHere, env.Sleep(ctx, time.Hour)))
	})
	heard, served := requestOnce(t, failing, time.Second)
	require.Empty(t, heard, "a cancelled search does not show that the blocks are missing")
	require.ErrorIs(t, served, errNotHere)

	read := 0
	slow := sourceFunc(func(ctx context.Context, yield func(chain.Block, error) bool) {
		for read < 10 && yield(chain.Block{Body: make([]byte, ChunkBytesMax)}, nil) {
			read++
			_ = env.Sleep(ctx, time.Hour) // ends with the session
		}
	})
	_, served = requestOnce(t, slow, time.Second)
	require.ErrorIs(t, served, context.DeadlineExceeded)
	require.Equal(t, 1, read)
}

func TestServeWaitsFiveSecondsForThePeersEnd(t *testing.T) {
	report := sim.Run(1, func(ctx context.Context) error {
		mine, theirs := p2ptest.Pipe(ctx)
		_, err := theirs.Write(p2ptest.FrameOf(&MsgClientDone{}))
		return errors.Join(err, Serve(ctx, p2p.Conn{Stream: mine}, nil))
	})
	require.ErrorIs(t, report.Err, os.ErrDeadlineExceeded)
	require.Equal(t, 5*time.Second, report.Elapsed)
}
