package bubbletest_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/harness/bubbletest"
	"github.com/synodkit/synod/p2p/libp2p"
	"github.com/synodkit/synod/registry"
)

// dialer is a workload in which machine 0 connects anew to machine 1 at each request.
type dialer struct {
	networks chan *libp2p.Network // holds that of machine 0
	failures int
	missing  error // for the goal
}

func (d *dialer) Start(_ context.Context, s *registry.Scope, b *bubbletest.Boot) error {
	network, err := b.Network(s, libp2p.Config{})
	if err == nil && b.Machine == 0 {
		d.networks <- network
	}
	return err
}

func (d *dialer) Request(ctx context.Context, _ int) error {
	network := <-d.networks
	d.networks <- network
	peer, err := network.Connect(ctx, bubbletest.Address(1))
	if err == nil {
		_ = env.Sleep(ctx, 100*time.Millisecond) // ends early only with the run
		network.Disconnect(peer, 0)
	} else if !errors.Is(ctx.Err(), context.Canceled) {
		d.failures++
	}
	return nil
}

func (d *dialer) Check(context.Context) error { return nil }

func (d *dialer) Goal() func(context.Context) error {
	return func(context.Context) error { return d.missing }
}

func newDialer() *dialer { return &dialer{networks: make(chan *libp2p.Network, 1)} }

func TestNetworkFaultsDropPackets(t *testing.T) {
	const d = 6 * time.Second
	for _, c := range []struct {
		fault bubbletest.Fault
		drops bool
	}{{bubbletest.Partition(d), true}, {bubbletest.Loss(100, d), true}, {bubbletest.Loss(0, d), false}} {
		inBubble(t, c.fault.Name, func(t *testing.T) {
			w := newDialer()
			require.NoError(t, bubbletest.Run(t, 2, w, c.fault))
			require.Equal(t, c.drops, w.failures > 0)
		})
	}
}

// stuck runs nothing, and never reaches its goal.
type stuck struct{ dialer }

func (*stuck) Start(context.Context, *registry.Scope, *bubbletest.Boot) error { return nil }
func (*stuck) Request(context.Context, int) error                             { return nil }

func TestAMissedGoalIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		missing := errors.New("no block")
		err := bubbletest.Run(t, 1, &stuck{dialer{missing: missing}})
		require.ErrorIs(t, err, bubbletest.ErrNoProgress)
		require.ErrorIs(t, err, missing)
	})
}

func TestAnotherHistoryIsReported(t *testing.T) {
	inBubble(t, "chain", func(t *testing.T) {
		p := newPayments(t, lookup(t, "raft"), 3)
		for height := range chain.BlockNo(1000) {
			p.final[height+1] = chain.Tip{BlockNo: height + 1}
		}
		require.ErrorIs(t, bubbletest.Run(t, 3, p), errDisagreement)
	})
	inBubble(t, "service", func(t *testing.T) {
		a := newAppends(lookup(t, "raft"), 3)
		a.seen[1] = -1
		require.ErrorContains(t, bubbletest.Run(t, 3, a), "at position 1, in place of -1")
	})
}
