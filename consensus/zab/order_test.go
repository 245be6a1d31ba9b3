package zab_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/zab"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// recorder is a state machine that lists its commands. Apply waits while it is held.
type recorder struct {
	applied []string
	held    *stm.Var[bool]
}

func (r *recorder) Apply(ctx context.Context, _ uint64, command []byte) ([]byte, error) {
	r.applied = append(r.applied, string(command))
	return nil, stm.Await(ctx, func(tx *stm.Tx) bool { return !r.held.Get(tx) })
}

func (*recorder) OpenSnapshot(context.Context) (host.SnapshotView, error) {
	return nil, errors.ErrUnsupported
}

func (*recorder) RestoreSnapshot(context.Context, uint64, io.Reader) error {
	return errors.ErrUnsupported
}

// ensemble is three replicas with recorders.
type ensemble struct {
	*require.Assertions
	ctx      context.Context
	net      *assure.Network
	logs     [3]*host.Log
	machines [3]*recorder
}

type inSimulation struct{ *testing.T }

func (inSimulation) FailNow() { panic("assertion failed") }

func withEnsemble(t *testing.T, seed uint64, script func(e *ensemble)) {
	e := &ensemble{Assertions: require.New(inSimulation{t})}
	cluster := assure.Cluster{Protocol: zab.Protocol(), Members: 3, Configure: func(node int, c *host.Config) {
		e.machines[node] = &recorder{held: stm.NewVar(false)}
		c.Log.Machine, c.Log.SnapshotEvery = e.machines[node], 1<<20
	}}
	require.NoError(t, sim.Run(seed, func(ctx context.Context) error {
		return cluster.Run(ctx, func(ctx context.Context, n *assure.Network) error {
			e.ctx, e.net = ctx, n
			for i := range e.logs {
				e.logs[i], _ = stm.Query(ctx, func(tx *stm.Tx) *host.Log { return n.Replica(tx, i).Log() })
			}
			script(e)
			return nil
		})
	}).Err, "seed %d", seed)
}

func (e *ensemble) sleep(d time.Duration) { e.NoError(env.Sleep(e.ctx, d)) }

func (e *ensemble) leader() int {
	l, err := e.net.Leader(e.ctx)
	e.NoError(err)
	return slices.Index(e.logs[:], l)
}

func (e *ensemble) hold(node int, held bool) {
	e.NoError(stm.Do(e.ctx, func(tx *stm.Tx) error { e.machines[node].held.Set(tx, held); return nil }))
}

func (e *ensemble) connect(node int, up bool) {
	for _, other := range []int{(node + 1) % 3, (node + 2) % 3} {
		e.NoError(errors.Join(e.net.SetLink(e.ctx, node, other, up), e.net.SetLink(e.ctx, other, node, up)))
	}
}

// depose cuts a leader off until another leads.
func (e *ensemble) depose(node int) {
	e.connect(node, false)
	_, err := e.net.Leader(e.ctx, (node+1)%3, (node+2)%3)
	e.NoError(err)
	e.sleep(time.Second)
	e.connect(node, true)
	e.sleep(2 * time.Second)
}

// One task per replica submits bursts without waiting for results. Each round takes the leadership
// from a replica and gives it back, in every other round while its commands are queued.
func TestCommandsOfOneReplicaCommitInOrder(t *testing.T) {
	for seed := range uint64(long.N(1, 20)) {
		withEnsemble(t, seed, func(e *ensemble) {
			proposals, over := map[string]host.Proposal{}, false
			e.NoError(registry.Run(e.ctx, func(_ context.Context, s *registry.Scope) error {
				for node, l := range e.logs {
					s.Go("client", func(ctx context.Context) (err error) {
						for i := 0; !over && err == nil; i++ {
							command := fmt.Sprintf("%d/%05d", node, i)
							if p, declined := l.Submit(ctx, []byte(command)); declined == nil {
								proposals[command] = p
							}
							if i%3 == 2 {
								err = env.Sleep(ctx, time.Duration(env.Rand(ctx).IntN(200))*time.Millisecond)
							}
						}
						return err
					})
				}
				for round := range 4 {
					first := e.leader()
					e.sleep(time.Second / 2)
					e.hold(first, round%2 == 1)
					e.sleep(time.Second / 4)
					e.depose(first)
					_ = e.logs[e.leader()].TransferLeadership(e.ctx, assure.ID(first)) // any leader will do
					e.hold(first, false)
				}
				e.sleep(time.Second)
				over = true
				return nil
			}))
			e.sleep(5 * time.Second)
			e.checkOrder(proposals)
		})
	}
}

func (e *ensemble) checkOrder(proposals map[string]host.Proposal) {
	applied, last, gaps := e.machines[0].applied, map[byte]string{}, 0
	e.Equal(applied, e.machines[1].applied)
	e.Equal(applied, e.machines[2].applied)
	for _, command := range applied {
		e.Less(last[command[0]], command)
		last[command[0]] = command
	}
	for command, p := range proposals {
		_, err := stm.Atomically(e.ctx, p.Result)
		committed := slices.Contains(applied, command)
		if !errors.Is(err, replog.ErrUncertain) {
			e.Equal(err == nil, committed, "%s: %v", command, err)
		}
		if !committed && command < last[command[0]] {
			gaps++
		}
	}
	e.Greater(len(last), 1, "replicas whose commands have committed")
	e.Positive(gaps, "commands that have failed before a later one committed")
}

// The limit of that order: a command waits behind a slow state machine until its replica leads again.
func TestPendingCommandCanFollowOneOfAnotherReplica(t *testing.T) {
	withEnsemble(t, 1, func(e *ensemble) {
		first := e.leader()
		e.hold(first, true)
		for _, command := range []string{"slow", "earlier"} {
			_, err := e.logs[first].Submit(e.ctx, []byte(command))
			e.NoError(err)
			e.sleep(time.Second / 2)
		}
		e.depose(first)
		second := e.logs[e.leader()]
		_, err := second.Propose(e.ctx, []byte("later"))
		e.NoError(errors.Join(err, second.TransferLeadership(e.ctx, assure.ID(first))))
		e.hold(first, false)
		e.sleep(time.Second)
		e.Equal([]string{"slow", "later", "earlier"}, e.machines[first].applied)
	})
}
