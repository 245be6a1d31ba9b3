package scenarios_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/assure"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/jolteon"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

type streamedState struct{ Height, Sum uint64 }

// streamedApp has only streamed snapshots. Its digest makes a wrong restore stop the replica.
type streamedApp struct {
	streamedState
	epoch    uint64 // heights between changes of weights; 0: none
	lie      uint64 // added to the sum in its snapshots
	saveTime time.Duration
	history  []streamedState
	restores int
}

func (a *streamedApp) Prepare(context.Context, uint64, int) ([]byte, error) { return nil, nil }
func (a *streamedApp) Validate(context.Context, uint64, []byte) error       { return nil }
func (a *streamedApp) ValidateOn(context.Context, [][]byte, []byte) error   { return nil }
func (a *streamedApp) Restore(context.Context, consensus.Snapshot) error {
	return errors.ErrUnsupported
}

func (a *streamedApp) Snapshot(context.Context) (consensus.Snapshot, error) {
	return consensus.Snapshot{}, errors.ErrUnsupported
}

func (a *streamedApp) PrepareOn(ctx context.Context, _ [][]byte, _ int) ([]byte, error) {
	return fmt.Append(nil, env.Rand(ctx).Int()), env.Sleep(ctx, 300*time.Millisecond)
}

func (a *streamedApp) Apply(_ context.Context, d consensus.Decided) (o consensus.Outcome, _ error) {
	if d.Height != a.Height+1 {
		return o, fmt.Errorf("height %d follows %d", d.Height, a.Height)
	}
	a.streamedState = streamedState{d.Height, uint64(crc32.Update(uint32(a.Sum), crc32.IEEETable, d.Payload))}
	a.history, o.State = append(a.history, a.streamedState), fmt.Append(nil, a.Sum)
	for i := 0; i < 4 && a.epoch > 0; i++ {
		o.Members = append(o.Members, consensus.Member{ID: assure.ID(i), Weight: consensus.Weight(1 + d.Height/a.epoch)})
	}
	return o, nil
}

type slowView struct {
	host.SnapshotBytes
	takes time.Duration
}

func (v slowView) Save(ctx context.Context, w io.Writer) error {
	return errors.Join(env.Sleep(ctx, v.takes), v.SnapshotBytes.Save(ctx, w))
}

func (a *streamedApp) OpenSnapshot(context.Context) (host.SnapshotView, error) {
	b, err := binary.Append(nil, binary.BigEndian, streamedState{a.Height, a.Sum + a.lie})
	return slowView{append(b, bytes.Repeat([]byte{1}, 100_000)...), a.saveTime}, err
}

func (a *streamedApp) RestoreSnapshot(_ context.Context, _ uint64, r io.Reader) error {
	a.restores++
	return binary.Read(r, binary.BigEndian, &a.streamedState)
}

type persistentStreamedApp struct{ *streamedApp }

func (a persistentStreamedApp) AppliedHeight(context.Context) (uint64, error) { return a.Height, nil }

func runStreamed(t *testing.T, every int, app func(node int) consensus.App, test func(context.Context, *assure.Network) error) {
	cluster := assure.Cluster{Protocol: jolteon.Protocol(), Members: 4, Configure: func(node int, c *host.Config) {
		c.App, c.SnapshotEvery, c.Keep = app(node), every, every
	}}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error { return cluster.Run(ctx, test) }).Err)
}

func TestValidatorBehindThePrunedLogFetchesASnapshot(t *testing.T) {
	for name, like := range map[string]streamedApp{
		"one epoch":                    {},
		"snapshots end epochs":         {epoch: 5},
		"snapshots within epochs":      {epoch: 7},
		"saving outlasts the interval": {saveTime: 3 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			var apps [4]*streamedApp
			runStreamed(t, 5, func(node int) consensus.App {
				app := like
				apps[node] = &app
				if node == 0 {
					app.lie = 1
				}
				return &app
			}, func(ctx context.Context, n *assure.Network) error {
				err := errors.Join(n.Reach(ctx, 2), n.Stop(ctx, 3), n.Reach(ctx, 32, 0, 1, 2), n.Start(ctx, 3), n.Reach(ctx, 35))
				if err != nil || apps[3].restores != 1 {
					return errors.Join(err, fmt.Errorf("%d restores", apps[3].restores))
				}
				// It restarts from that snapshot, and its votes are needed.
				return errors.Join(n.Stop(ctx, 0, 3), n.Start(ctx, 3), n.Reach(ctx, apps[1].Height+5, 1, 2, 3))
			})
		})
	}
}

// smallStore fails for good at the first large batch.
type smallStore struct {
	store.Store
	failure error
}

func (s *smallStore) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	if b.SizeBytes() > 50_000 {
		s.failure = store.ErrFailed
	}
	if s.failure != nil {
		return nil, s.failure
	}
	return s.Store.Apply(ctx, b, d)
}

func (s *smallStore) Get(key []byte) ([]byte, error) {
	if s.failure != nil {
		return nil, s.failure
	}
	return s.Store.Get(key)
}

// A validator that is behind has nothing else to write, and must still stop.
func TestStoreFailsDuringASnapshotTransfer(t *testing.T) {
	cluster := assure.Cluster{Protocol: jolteon.Protocol(), Members: 4, Configure: func(node int, c *host.Config) {
		c.App, c.SnapshotEvery, c.Keep = new(streamedApp), 5, 5
		if node == 3 {
			c.Store = &smallStore{Store: c.Store}
		}
	}}
	err := sim.Run(1, func(ctx context.Context) error {
		return cluster.Run(ctx, func(ctx context.Context, n *assure.Network) error {
			return errors.Join(n.Stop(ctx, 3), n.Reach(ctx, 21, 0, 1, 2), n.Start(ctx, 3), n.Reach(ctx, 30))
		})
	}).Err
	require.ErrorIs(t, err, store.ErrFailed)
	require.ErrorContains(t, err, "transferring a snapshot")
}

func TestSnapshotOfASingleValidatorIsNotTrusted(t *testing.T) {
	runStreamed(t, 5, func(node int) consensus.App { return &streamedApp{lie: uint64(1 + node)} },
		func(ctx context.Context, n *assure.Network) error {
			if err := errors.Join(n.Stop(ctx, 3), n.Reach(ctx, 21, 0, 1, 2), n.Stop(ctx, 0), n.Start(ctx, 3)); err != nil {
				return err
			}
			if got := fmt.Append(nil, n.Reach(ctx, 1, 3)); !bytes.Contains(got, []byte("to offer the same snapshot")) {
				return fmt.Errorf("waiting for the first height gave %s", got)
			}
			return nil
		})
}

func TestPersistentSnapshotterResumesAcrossEpochs(t *testing.T) {
	apps := [4]streamedApp{{epoch: 3}, {epoch: 3}, {epoch: 3}, {epoch: 3}}
	runStreamed(t, 100, func(node int) consensus.App { return persistentStreamedApp{&apps[node]} },
		func(ctx context.Context, n *assure.Network) error {
			if err := errors.Join(n.Reach(ctx, 14), n.Stop(ctx, 3)); err != nil {
				return err
			}
			apps[3].streamedState = apps[3].history[6]
			return errors.Join(n.Start(ctx, 3), n.Reach(ctx, 18))
		})
}

func TestSnapshotTrustReplacesTheKnownValidators(t *testing.T) {
	trusted, err := consensus.NewSet(consensus.Member{ID: assure.ID(0), Weight: 1})
	require.NoError(t, err)
	cluster := assure.Cluster{Protocol: jolteon.Protocol(), Members: 4, Configure: func(node int, c *host.Config) {
		c.App, c.SnapshotEvery, c.Keep = &streamedApp{lie: uint64(min(node, 1))}, 5, 5
		c.SnapshotTrust = func(*stm.Tx) *consensus.Set { return trusted }
	}}
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		return cluster.Run(ctx, func(ctx context.Context, n *assure.Network) error {
			return errors.Join(n.Stop(ctx, 3), n.Reach(ctx, 21, 0, 1, 2), n.Start(ctx, 3), n.Reach(ctx, 30))
		})
	}).Err)
}

func TestAnOfferIsSignedOnce(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		for _, x := range n.nodes {
			x.config.App, x.config.SnapshotEvery = new(streamedApp), 2
		}
		x, signed := n.nodes[0], 0
		x.config.Sign = func(content []byte) []byte {
			signed += bytes.Count(content, []byte("synod/snapshots/"))
			return toySign(toyID(0), content)
		}
		n.start(0, 1, 2)
		for lists := 1; lists <= 2; lists++ {
			n.run(120)
			for range 10 {
				offer, err := x.ServeSnapshot(n.ctx, "", []byte{1, 16: 1})
				n.NoError(err)
				n.NotEmpty(offer)
			}
			n.Equal(lists, signed)
		}
	})
}

// aheadToyApp is a Persistent toyApp that answers heights which it has applied before.
type aheadToyApp struct{ *toyApp }

func (a aheadToyApp) AppliedHeight(context.Context) (uint64, error) {
	return uint64(len(a.applied)), nil
}

func (a aheadToyApp) Apply(ctx context.Context, d consensus.Decided) (consensus.Outcome, error) {
	if int(d.Height) > len(a.applied) {
		return a.toyApp.Apply(ctx, d)
	}
	out := consensus.Outcome{State: a.at(int(d.Height)).State}
	if int(d.Height) == a.changeAt {
		out.Members = toyMembers(5)
	}
	return out, nil
}

type aheadStreamedToyApp struct{ aheadToyApp }

func (a aheadStreamedToyApp) OpenSnapshot(context.Context) (host.SnapshotView, error) {
	return host.SnapshotBytes(a.at(len(a.applied)).Data), nil
}

func (a aheadStreamedToyApp) RestoreSnapshot(ctx context.Context, _ uint64, r io.Reader) error {
	data, err := io.ReadAll(r)
	return errors.Join(err, a.Restore(ctx, consensus.Snapshot{Data: data}))
}

func TestNoSnapshotOfAnApplicationThatIsAheadOfTheLog(t *testing.T) {
	for _, streamed := range []bool{false, true} {
		withToys(t, chainedToy(), func(n *toyNet) {
			x := n.nodes[4]
			x.config.App, x.config.Sign, x.config.SnapshotEvery = aheadToyApp{x.app}, nil, 4
			if streamed {
				x.config.App = aheadStreamedToyApp{aheadToyApp{x.app}}
			}
			n.changeAt(2)
			n.start(0, 1, 2, 3, 4)
			n.reach(7, 4)
			n.noFacts, x.disk = toyApart(4), simdisk.New(simdisk.Config{})
			n.start(4)
			for n.status(4).Height < 5 {
				n.NoError(n.ended(4))
				n.run(1)
			}
			for _, has := range []int{3, 0} { // the application has lost its state, or the end of it
				ticket, err := x.config.Store.Apply(n.ctx, new(store.Batch), store.Durable)
				n.NoError(err)
				n.NoError(ticket.Wait(n.ctx))
				x.app.applied = x.app.applied[:has]
				n.start(4)
				n.NoError(n.ended(4))
				n.Equal(n.nodes[0].app.applied[:5], x.app.applied, "streamed: %t", streamed)
			}
		})
	}
}

func TestSnapshotIntervalRecoversAfterASlowSave(t *testing.T) {
	withToys(t, chainedToy(), func(n *toyNet) {
		x := n.nodes[0]
		app := &slowToyApp{aheadStreamedToyApp: aheadStreamedToyApp{aheadToyApp{x.app}}, firstSave: 600 * time.Millisecond}
		x.config.App, x.config.SnapshotEvery = app, 2
		n.start(0, 1, 2)
		n.reach(41, 0)
		n.Subset(app.opened, []int{2, 36, 38, 40})
		n.NotContains(app.opened, 4)
	})
}

// slowToyApp records the heights of its snapshots.
type slowToyApp struct {
	aheadStreamedToyApp
	firstSave time.Duration
	opened    []int
}

func (a *slowToyApp) OpenSnapshot(context.Context) (host.SnapshotView, error) {
	view := slowView{a.at(len(a.applied)).Data, a.firstSave}
	a.firstSave, a.opened = 0, append(a.opened, len(a.applied))
	return view, nil
}

// Node 0 never returns, so the chain needs node 3. That needs one snapshot from both 1 and 2.
func TestStalledMembersTakeASnapshotInCommon(t *testing.T) {
	var apps [4]streamedApp
	runStreamed(t, 2, func(node int) consensus.App { return &apps[node] }, func(ctx context.Context, n *assure.Network) error {
		if err := errors.Join(n.Stop(ctx, 3), n.Reach(ctx, 5, 0, 1, 2)); err != nil {
			return err
		}
		apps[2].saveTime = 15 * time.Second // it skips the snapshots that node 1 keeps
		return errors.Join(n.Reach(ctx, 11, 0, 1, 2), n.Stop(ctx, 0), n.Start(ctx, 3), n.Reach(ctx, 14, 3))
	})
}

// A shared snapshot names the tip before its own, and these restarts replay no height.
func TestRestartedMembersTakeASnapshotInCommon(t *testing.T) {
	for name, persistent := range map[string]bool{"persistent": true, "after a requested snapshot": false} {
		t.Run(name, func(t *testing.T) {
			var apps [4]streamedApp
			runStreamed(t, 2, func(node int) consensus.App {
				if persistent {
					return persistentStreamedApp{&apps[node]}
				}
				apps[node].streamedState = streamedState{}
				return &apps[node]
			}, func(ctx context.Context, n *assure.Network) error {
				if err := errors.Join(n.Stop(ctx, 3), n.Reach(ctx, 5, 0, 1, 2)); err != nil {
					return err
				}
				apps[2].saveTime = 15 * time.Second // it skips the snapshots that node 1 keeps
				err := errors.Join(n.Reach(ctx, 11, 0, 1, 2), n.Stop(ctx, 0), env.Sleep(ctx, time.Minute))
				if err == nil && !persistent {
					replica := stm.Peek(ctx, func(tx *stm.Tx) *host.Replica { return n.Replica(tx, 2) })
					_, err = replica.Snapshot(ctx)
				}
				return errors.Join(err, n.Stop(ctx, 1, 2), n.Start(ctx, 1, 2, 3), n.Reach(ctx, 16, 3))
			})
		})
	}
}

// Node 2 cannot finish a snapshot at the tip after its restart, so node 1 must keep the one they share.
func TestSnapshotAtAStalledTipDisplacesNoOther(t *testing.T) {
	var apps [4]streamedApp
	runStreamed(t, 4, func(node int) consensus.App { return persistentStreamedApp{&apps[node]} }, func(ctx context.Context, n *assure.Network) error {
		if err := errors.Join(n.Stop(ctx, 3), n.Reach(ctx, 10, 0, 1, 2)); err != nil {
			return err
		}
		apps[2].saveTime = time.Hour // it does not finish the snapshot of height 12
		return errors.Join(n.Reach(ctx, 13, 0, 1, 2), n.Stop(ctx, 0), env.Sleep(ctx, time.Second), n.Stop(ctx, 2),
			n.Start(ctx, 3), env.Sleep(ctx, time.Minute), n.Start(ctx, 2), n.Reach(ctx, 16, 3))
	})
}
