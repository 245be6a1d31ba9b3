package node_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/consensus/leaderschedule"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/property"
	"github.com/synodkit/synod/sim/scenario"
	"github.com/synodkit/synod/sim/simdisk"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// matrix is three nodes that carry writes, of which some lose power, or meet faults of their disks. What a node has shown, signed or accepted must be there
// afterwards, and all must agree and go on.
type matrix struct {
	*stage
	accepted []write
	disguise func(store.Store) store.Store // plants a bug; nil is none
	at       int                           // the step of the first node's disk at which the power fails; 0 is never
	all      bool                          // nodes lose it
	keyless  *stm.Var[int]                 // nodes whose disks have rotted; when all have, nobody makes blocks
}

// witness sees every header that goes to a leader's disk, whether it arrives there or not.
type witness struct {
	store.Store
	see func(ctx context.Context, h *chain.Header) error
}

func (w witness) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	for op := range b.Ops() {
		if strings.HasPrefix(string(op.Key), "chain/h") && !op.Delete {
			h, err := chain.DecodeHeader(op.Value)
			if err == nil {
				err = w.see(ctx, h)
			}
			if err != nil {
				return nil, err
			}
		}
	}
	return w.Store.Apply(ctx, b, d)
}

var errTwice = errors.New("a leader could sign a slot twice")

// signedOnce notes a header of the leader's own, and fails if a power loss at this moment would leave a signer that signs its slot again.
func (m *member) signedOnce(ctx context.Context, h *chain.Header) error {
	if int(h.Slot())%len(m.members) != m.i {
		return nil
	}
	m.signed.Tracer()(ctx, signature{m, h.Tip()})
	schedule, err := leaderschedule.New(m.Genesis)
	if err != nil {
		return err
	}
	least, err := m.Disk.Images(ctx)[0].Open(ctx)
	if err != nil {
		return err
	}
	signer, err := leaderschedule.OpenSigner(schedule, key(m.i), least)
	if err != nil {
		return err
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		if last := signer.Last(tx); last < h.Slot() {
			return fmt.Errorf("%w: %v, when slot %d is the last that is durable", errTwice, h, last)
		}
		return nil
	})
}

func newMatrix(ctx context.Context, at int, all bool, disguise func(store.Store) store.Store) *matrix {
	x := &matrix{stage: newStage(ctx, 3), disguise: disguise, at: at, all: all, keyless: stm.NewVar(0)}
	for _, m := range x.members {
		m.plant = func(_ context.Context, _ *registry.Scope, cfg *config) {
			if x.disguise != nil {
				cfg.Store = x.disguise(cfg.Store)
			}
			if !cfg.Engine.Key.IsZero() {
				cfg.Store = witness{cfg.Store, m.signedOnce}
			}
		}
	}
	return x
}

// run lets the nodes make a chain of some blocks, with a crash at its step, and then some more. reached says whether that step came.
func (x *matrix) run(ctx context.Context) (reached bool, err error) {
	property.Watch(ctx, x.oneBlockASlot(), x.agreement())
	if err := x.members[0].Disk.PowerLossAt(ctx, x.at); err != nil {
		return false, err
	}
	for i, m := range x.members {
		if err := x.At[i].Start(ctx, m.life); err != nil {
			return false, err
		}
	}
	defer func() {
		for _, n := range x.At {
			err = errors.Join(err, n.Crash(ctx))
		}
	}()
	err = scoped(ctx, func(ctx context.Context, s *registry.Scope) error {
		s.Go("client", x.submit)
		dark := func(tx *stm.Tx) bool { return x.at > 0 && x.members[0].Disk.Steps(tx) >= x.at }
		if reached, err = stm.Query(ctx, func(tx *stm.Tx) bool {
			tx.Check(dark(tx) || x.height(tx) >= 4)
			return dark(tx)
		}); err != nil || !reached {
			return err
		}
		return x.crash(ctx)
	})
	if err == nil && reached {
		err = x.settle(ctx)
	}
	return reached, err
}

// crash takes the power from the first node, whose disk has lost it, or from all, and gives it back within the slot or after it.
func (x *matrix) crash(ctx context.Context) error {
	victims := x.members[:1]
	if x.all {
		victims = x.members
	}
	for i, m := range victims {
		err := errors.Join(x.At[i].Crash(ctx), x.Net.Drop(ctx, m.Address()))
		if i > 0 {
			err = errors.Join(err, m.Disk.PowerLoss(ctx))
		}
		if err != nil {
			return err
		}
	}
	for i, m := range victims {
		if err := env.Sleep(ctx, time.Duration(env.Rand(ctx).IntN(500))*time.Millisecond); err != nil {
			return err
		}
		if err := x.At[i].Start(ctx, m.life); err != nil {
			return err
		}
	}
	return nil
}

// submit hands writes to the first node, again and again, and keeps account of what it accepted.
func (x *matrix) submit(ctx context.Context) error {
	for i := 0; ; i++ {
		if err := env.Sleep(ctx, 150*time.Millisecond); err != nil {
			return err
		}
		n := x.members[0].now.Load(ctx)
		if up, err := stm.Query(ctx, x.At[0].Up); err != nil || !up || n == nil {
			continue
		}
		w := write{Key: fmt.Sprint("k", i)}
		short, cancel := env.WithTimeout(ctx, time.Second) // a dead node does not answer
		if _, err := n.Pool().Submit(short, w.raw()); err == nil {
			x.accepted = append(x.accepted, w)
		}
		cancel()
	}
}

// settle waits until the chain has grown by some blocks and holds what was accepted.
func (x *matrix) settle(ctx context.Context) error {
	from, err := stm.Query(ctx, x.height)
	if err != nil {
		return err
	}
	err = within(ctx, time.Minute, func(ctx context.Context) error {
		return stm.Do(ctx, func(tx *stm.Tx) error {
			for i, n := range x.At {
				if err := n.Err(tx); err != nil && !n.Up(tx) {
					return fmt.Errorf("node %d does not come back: %w", i, err)
				}
			}
			tx.Check(x.height(tx) >= from+4)
			for _, m := range x.members { // what waits anywhere is not lost
				n := m.now.Get(tx)
				tx.Check(n.Tip(tx) == x.members[1].now.Get(tx).Tip(tx) && n.Pool().Snapshot(tx).Len == 0)
			}
			return nil
		})
	})
	if err != nil {
		return fmt.Errorf("no progress from block %d: %w", from, err)
	}
	times := map[chain.Hash]int{}
	for raws, err := range blocks(ctx, x.members[1].now.Load(ctx), 1) {
		if err != nil {
			return err
		}
		for _, raw := range raws {
			times[chain.HashOf(raw)]++
		}
	}
	for _, w := range x.accepted {
		if times[w.id()] != 1 {
			return fmt.Errorf("%w: %v is there %d times", errLost, w, times[w.id()])
		}
	}
	return nil
}

// crashes runs the matrix for a seed, with a crash at every stride-th step, until one fails.
func crashes(seed uint64, stride int, all bool, disguise func(store.Store) store.Store) (points int, err error) {
	for at := 1 + int(seed)%stride; ; at += stride {
		reached := false
		r := sim.Run(seed, func(ctx context.Context) (err error) {
			reached, err = newMatrix(ctx, at, all, disguise).run(ctx)
			return err
		})
		if r.Err != nil {
			return points, fmt.Errorf("seed %d, step %d: %w", seed, at, r.Err)
		}
		if !reached {
			return points, nil
		}
		points++
	}
}

// TestCrashMatrix takes the power from a node, and from all, at steps of its disk: with -long at every one.
func TestCrashMatrix(t *testing.T) {
	long.SkipUnlessWide(t)
	for _, all := range []bool{false, true} {
		seeds, points := 0, 0
		for seed := range long.Seeds(2, 50) {
			n, err := crashes(seed, long.N(29, 1), all, nil)
			require.NoError(t, err)
			seeds, points = seeds+1, points+n
		}
		t.Logf("all nodes %v: %d seeds, %d crash points", all, seeds, points)
		require.NotZero(t, points)
	}
}

// halved is a store that writes the moves of the chain in two batches.
type halved struct{ store.Store }

func (s halved) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	first, second, n := new(store.Batch), new(store.Batch), 0
	for op := range b.Ops() {
		part := first
		if n++; n > 1 && strings.HasPrefix(string(op.Key), "chain/") {
			part = second
		}
		if op.Delete {
			part.Delete(op.Key)
		} else {
			part.Put(op.Key, op.Value)
		}
	}
	t, err := s.Store.Apply(ctx, first, d)
	if err == nil && second.Len() > 0 {
		if err = t.Wait(ctx); err == nil {
			t, err = s.Store.Apply(ctx, second, d)
		}
	}
	return t, err
}

// late is a store to which a signer's record comes after what was signed.
type late struct {
	store.Store
	held *[]*store.Batch
}

func (s late) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	for op := range b.Ops() {
		if strings.HasPrefix(string(op.Key), "leaderschedule/") {
			*s.held = append(*s.held, b)
			return store.DoneTicket(nil), nil
		}
	}
	t, err := s.Store.Apply(ctx, b, d)
	for _, r := range *s.held {
		if err == nil {
			_, err = s.Store.Apply(ctx, r, store.Durable)
		}
	}
	*s.held = nil
	return t, err
}

// TestPlantedInTheMatrix: each way to be less than durable is found.
func TestPlantedInTheMatrix(t *testing.T) {
	for name, c := range map[string]struct {
		disguise func(store.Store) store.Store
		want     error
	}{
		"acknowledged when written":     {func(s store.Store) store.Store { return hasty{s} }, nil},
		"a move in two batches":         {func(s store.Store) store.Store { return halved{s} }, disk.ErrCorrupt},
		"a signer's record comes later": {func(s store.Store) store.Store { return late{s, new([]*store.Batch)} }, errTwice},
	} {
		points, err := 0, error(nil)
		for seed := uint64(0); seed < 40 && err == nil; seed++ {
			var n int
			n, err = crashes(seed, 5, false, c.disguise)
			points += n
		}
		require.Error(t, err, name)
		if c.want != nil {
			require.ErrorIs(t, err, c.want)
		}
		t.Logf("%s: after %d crash points: %v", name, points, err)
	}
}

// TestFaultMatrix arms every fail point of the disks: a node whose disk fails ends by that, and starts again; one whose disk has rotted starts anew, without a key,
// since nobody knows what it has signed.
func TestFaultMatrix(t *testing.T) {
	sites := map[string]float64{ // how often, of its calls; syncs are few
		simdisk.WriteFault: 0.01, simdisk.SyncFault: 0.05, simdisk.ReadFault: 0.01, simdisk.StallFault: 0.01, simdisk.RotFault: 0.01,
	}
	var opts []sim.Option
	for site, often := range sites {
		opts = append(opts, sim.Fail(site, syscall.EIO, often))
	}
	runs := 0
	fired, err := scenario.Seeds(long.Seeds(6, 1000), func(seed uint64) *sim.Report {
		runs++
		return sim.Run(seed, func(ctx context.Context) error { return newMatrix(ctx, 0, false, nil).endure(ctx) }, opts...)
	})
	require.NoError(t, err)
	t.Logf("%d runs, faults: %v", runs, fired)
	for site := range sites {
		require.NotZero(t, fired[site], site)
	}
}

// endure keeps the nodes up through the faults of their disks until they have made a chain.
func (x *matrix) endure(ctx context.Context) error {
	property.Watch(ctx, x.oneBlockASlot()) // not agreement: one that starts anew is too far behind to compare
	return within(ctx, 10*time.Minute, func(ctx context.Context) error {
		err := scoped(ctx, func(ctx context.Context, s *registry.Scope) error {
			for i := range x.At {
				s.Go("keeper", func(ctx context.Context) error { return x.keepUp(ctx, i) })
			}
			return stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(x.height(tx) >= 12 || x.keyless.Get(tx) == len(x.At)); return nil })
		})
		for _, n := range x.At {
			err = errors.Join(err, n.Crash(ctx))
		}
		return err
	})
}

// keepUp starts a node again whenever its disk has ended it.
func (x *matrix) keepUp(ctx context.Context, i int) error {
	m, rotten := x.members[i], false
	for {
		if err := x.At[i].Start(ctx, m.life); err != nil {
			return err
		}
		err := x.At[i].Wait(ctx)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.Is(err, simdisk.ErrCorrupt):
			plant := m.plant
			m.Disk = simdisk.New(simdisk.Config{WriteTime: time.Millisecond, SyncTime: 5 * time.Millisecond})
			m.plant = func(ctx context.Context, s *registry.Scope, cfg *config) {
				mute(cfg)
				plant(ctx, s, cfg)
			}
			err = stm.Do(ctx, func(tx *stm.Tx) error {
				m.shown.Set(tx, chain.Tip{})
				if !rotten {
					x.keyless.Set(tx, x.keyless.Get(tx)+1)
				}
				return nil
			})
			rotten = true
		case errors.Is(err, syscall.EIO) || errors.Is(err, store.ErrFailed):
			err = nil
		}
		if err := errors.Join(err, m.Disk.Kill(ctx), x.Net.Drop(ctx, m.Address()), env.Sleep(ctx, 100*time.Millisecond)); err != nil {
			return fmt.Errorf("node %d: %w", i, err)
		}
	}
}
