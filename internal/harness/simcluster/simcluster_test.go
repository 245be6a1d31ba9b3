package simcluster

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

func simulate(t *testing.T, seed uint64, test func(context.Context)) {
	require.NoError(t, sim.Run(seed, func(ctx context.Context) error {
		test(ctx)
		return nil
	}).Err)
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func writeUnsynced(ctx context.Context, t *testing.T, d *simdisk.Disk) {
	var b store.Batch
	b.Put([]byte("key"), []byte("value"))
	must(must(d.Open(ctx)).Apply(ctx, &b, store.Written))
	require.NoError(t, env.Sleep(ctx, time.Second))
}

func isEmpty(ctx context.Context, d *simdisk.Disk) bool {
	st := must(d.Open(ctx))
	defer st.Close()
	_, err := st.Get([]byte("key"))
	return errors.Is(err, store.ErrNotFound)
}

func TestEndingsDifferInWhatIsLostAndNoticed(t *testing.T) {
	for _, how := range []Ending{Killed, PowerLoss, Vanished} {
		var lost [2]bool
		for seed := range uint64(10) {
			simulate(t, seed, func(ctx context.Context) {
				net := simnet.New(simnet.Config{})
				m := NewMachine(ctx, Config{Name: "m", Net: net, SecondDisk: true})
				must(net.Join(ctx, m.Address(), simnet.NodeConfig{}))
				peer := must(net.Join(ctx, "peer", simnet.NodeConfig{}))
				must(peer.Connect(ctx, "m"))
				for _, d := range m.Disks {
					writeUnsynced(ctx, t, d)
				}
				copies := m.CopyDisks(ctx)
				require.NoError(t, m.TakeDown(ctx, how))
				require.Equal(t, how == Vanished, len(must(stm.Query(ctx, peer.Connected))) > 0, how)
				for i, d := range m.Disks {
					lost[i] = isEmpty(ctx, d) || lost[i]
					require.False(t, isEmpty(ctx, copies[i]))
				}
				m.Wipe()
				require.True(t, isEmpty(ctx, m.Disk()))
			})
		}
		require.Equal(t, [2]bool{how != Killed, how != Killed}, lost, how)
	}
}

func TestOnlyAProgramsOwnEndIsAnExit(t *testing.T) {
	simulate(t, 1, func(ctx context.Context) {
		m, exits := NewMachine(ctx, Config{Name: "m"}), 0
		program := func(ctx context.Context, _ store.Store) error { return env.Sleep(ctx, time.Second) }
		exited := func(context.Context, error) { exits++ }
		require.NoError(t, m.Boot(ctx, program, exited))
		require.NoError(t, Pause(m).Inject(ctx))
		require.NoError(t, env.Sleep(ctx, time.Minute))
		require.True(t, m.Booted() && m.Paused())
		require.NoError(t, m.TakeDown(ctx, Killed))
		require.False(t, m.Booted() || m.Paused())
		require.Zero(t, exits)

		require.NoError(t, m.Boot(ctx, program, exited))
		require.NoError(t, m.Wait(ctx))
		require.Equal(t, 1, exits)
	})
}

func TestDriftLeavesAnOffsetAndSkewDoesNot(t *testing.T) {
	simulate(t, 1, func(ctx context.Context) {
		m := NewMachine(ctx, Config{Name: "m"})
		require.NoError(t, Drift(m.Node, 50_000, 0).For(ctx, time.Minute))
		require.NoError(t, Skew(m.Node, time.Hour).For(ctx, time.Minute))
		var local time.Time
		require.NoError(t, m.Start(ctx, func(ctx context.Context) error {
			local = env.Now(ctx)
			return nil
		}))
		require.NoError(t, m.Wait(ctx))
		require.Equal(t, 3*time.Second, local.Sub(env.Now(ctx)))
	})
}

func TestALinkWorksWhenAllItsFaultsAreUndone(t *testing.T) {
	for _, how := range []LinkFailure{Refusing, Silent, OneWay} {
		simulate(t, 1, func(ctx context.Context) {
			net := simnet.New(simnet.Config{})
			links := NewLinks(net)
			a := must(net.Join(ctx, "a", simnet.NodeConfig{}))
			must(net.Join(ctx, "b", simnet.NodeConfig{Refuse: func(p p2p.PeerID) bool { return links.Refuses("b", p) }}))
			connect := func() error {
				ctx, cancel := env.WithTimeout(ctx, time.Second)
				defer cancel()
				_, err := a.Connect(ctx, "b")
				return err
			}
			fault := links.Sever([]p2p.PeerID{"a"}, []p2p.PeerID{"b"}, how)
			require.NoError(t, fault.Inject(ctx))
			require.NoError(t, fault.For(ctx, time.Second))
			require.Error(t, connect(), how)
			require.NoError(t, fault.Undo(ctx))
			require.NoError(t, connect(), how)
		})
	}
}
