//go:build wide

package scenarios

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// world is one simulation.
type world struct {
	*require.Assertions
	ctx   context.Context
	scope *registry.Scope
	net   *simnet.Net
}

type inSimulation struct{ *testing.T }

func (inSimulation) FailNow() { panic("assertion failed") }

var errOver = errors.New("the script is over")

func simulate(t *testing.T, script func(w *world)) {
	report := sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			script(&world{require.New(inSimulation{t}), ctx, s, simnet.New(simnet.Config{Latency: 5 * time.Millisecond})})
			return errOver
		})
	}, sim.StepsMax(2_000_000))
	require.ErrorIs(t, report.Err, errOver)
}

func keyOf(i int) sign.PrivateKey { return sign.KeyFromSeed([32]byte{byte(i + 1)}) }

func (w *world) sleep(d time.Duration) { w.NoError(env.Sleep(w.ctx, d)) }

// within returns a context with a deadline.
func (w *world) within(d time.Duration) context.Context {
	ctx, cancel := env.WithTimeout(w.ctx, d)
	env.AfterFunc(w.ctx, cancel)
	return ctx
}

func (w *world) soon() context.Context { return w.within(time.Minute) }

func raise(ctx context.Context, signal *stm.Var[bool]) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		signal.Set(tx, true)
		return nil
	})
}

func query[T any](w *world, f func(*stm.Tx) T) T {
	result, err := stm.Query(w.soon(), f)
	w.NoError(err)
	return result
}

// process is a program on the simulated network.
type process struct {
	world *world
	task  *registry.Task[error]
}

// launch returns the error of open. The scope of open lasts until the process is stopped.
func (w *world) launch(id p2p.PeerID, open func(context.Context, *registry.Scope, *simnet.Node) error) (process, error) {
	opened := stm.NewVar(false)
	task := registry.Fork(w.scope, "process", func(ctx context.Context) (error, error) {
		network, err := w.net.Join(ctx, id, simnet.NodeConfig{})
		if err != nil {
			return nil, err
		}
		defer network.Leave()
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			if err := open(ctx, s, network); err != nil {
				return err
			}
			return errors.Join(raise(ctx, opened), stm.Await(ctx, func(*stm.Tx) bool { return false }))
		}), nil
	})
	return process{w, task}, stm.Do(w.soon(), func(tx *stm.Tx) error {
		refusal, _, done := task.Poll(tx)
		tx.Check(done || opened.Get(tx))
		return refusal
	})
}

// stop returns the error of the process's scope, which includes the cancellation.
func (p process) stop() error {
	p.task.Cancel(context.Canceled)
	ended, err := p.task.Wait(p.world.soon())
	p.world.NoError(err)
	return ended
}
