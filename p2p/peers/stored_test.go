package peers_test

import (
	"context"
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p/peers"
	"github.com/synodkit/synod/store"
)

// disk is a store of the scores that counts its writes. It fails while err is set.
type disk struct {
	peers.Store
	writes int
	err    error
	during func() // if set, called in each write
}

func (d *disk) Get(key []byte) ([]byte, error) {
	if d.err != nil {
		return nil, d.err
	}
	return d.Store.Get(key)
}

func (d *disk) Apply(ctx context.Context, b *store.Batch, durability store.Durability) (*store.Ticket, error) {
	if err := errors.Join(d.err, ctx.Err()); err != nil {
		return nil, err
	}
	d.writes++
	if d.during != nil {
		d.during()
	}
	return d.Store.Apply(ctx, b, durability)
}

func TestKeepWritesChangesAtMostEveryTenSeconds(t *testing.T) {
	simulate(t, func(ctx context.Context) {
		d := &disk{Store: store.NewMemory()}
		assert.NoError(t, keeping(ctx, d, func(ctx context.Context, l *peers.Ledger) error {
			writesAfter := func(wait time.Duration) int {
				assert.NoError(t, env.Sleep(ctx, wait))
				return d.writes
			}
			assert.Equal(t, 0, writesAfter(time.Minute))
			l.Report(ctx, violation("a"))
			assert.Equal(t, 1, writesAfter(time.Millisecond))
			l.Report(ctx, violation("b"))
			assert.Equal(t, 1, writesAfter(10*time.Second-2*time.Millisecond))
			assert.Equal(t, 2, writesAfter(2*time.Millisecond))
			assert.Equal(t, 2, writesAfter(time.Minute))
			l.Lift(ctx, "a")
			assert.Equal(t, 3, writesAfter(time.Millisecond))
			return nil
		}))
		assert.Equal(t, 3, d.writes, "nothing was left for the end")
		l := peers.NewLedger(peers.Config{})
		assert.NoError(t, l.Restore(ctx, d))
		assert.Equal(t, []bool{false, true}, []bool{refused(ctx, l, "a"), refused(ctx, l, "b")})
	})
}

func TestBanDuringAWriteSurvivesARestart(t *testing.T) {
	simulate(t, func(ctx context.Context) {
		d := &disk{Store: store.NewMemory()}
		assert.NoError(t, keeping(ctx, d, func(ctx context.Context, l *peers.Ledger) error {
			d.during = func() {
				d.during = nil
				l.Report(ctx, violation("late"))
			}
			l.Report(ctx, violation("early"))
			return env.Sleep(ctx, time.Minute)
		}))
		l := peers.NewLedger(peers.Config{})
		assert.NoError(t, l.Restore(ctx, d))
		assert.True(t, refused(ctx, l, "early"))
		assert.True(t, refused(ctx, l, "late"))
	})
}

func TestErrorsOfTheStoreAreReturned(t *testing.T) {
	simulate(t, func(ctx context.Context) {
		l, d := peers.NewLedger(peers.Config{}), &disk{err: errors.New("broken")}
		assert.ErrorIs(t, l.Restore(ctx, d), d.err)
		l.Report(ctx, violation("a"))
		assert.ErrorIs(t, l.Keep(ctx, d), d.err)
	})
}

func TestStoredFormHasTheRefusalsAsTheyAreNow(t *testing.T) {
	simulate(t, func(ctx context.Context) {
		l, st := peers.NewLedger(peers.Config{}), store.NewMemory()
		l.Report(ctx, slow("slow"))
		assert.NoError(t, env.Sleep(ctx, 2*time.Minute)) // from -40 to -34.8
		l.Penalise(ctx, "greedy", peers.Greed)
		for range 2 {
			l.ReportFrom(ctx, violation("lifted"), netip.MustParseAddr("192.0.2.1"))
		}
		l.Lift(ctx, "lifted")
		ended, cancel := env.WithCancel(ctx)
		cancel()
		assert.ErrorIs(t, l.Keep(ended, st), context.Canceled)
		now := env.Now(ctx).UnixMilli()
		want, _ := chain.Marshal([]any{1, [][]any{{"slow", 35, now}}, [][]any{{"192.0.2.0/24", 40, now}}})
		got, err := st.Get([]byte("peers/scores"))
		assert.NoError(t, err)
		assert.Equal(t, want, got)
	})
}

func TestRestoredBanIsNoLongerThanANewOne(t *testing.T) {
	simulate(t, func(ctx context.Context) {
		l, st, b := peers.NewLedger(peers.Config{BanFor: time.Hour}), store.NewMemory(), new(store.Batch)
		raw, _ := chain.Marshal([]any{1, [][]any{{"p", 5000, env.Now(ctx).AddDate(1, 0, 0).UnixMilli()}}, []any{}})
		b.Put([]byte("peers/scores"), raw)
		_, err := st.Apply(ctx, b, store.Queued)
		assert.NoError(t, errors.Join(err, l.Restore(ctx, st)))
		assert.Equal(t, []string{"p 1h23m13s"}, bans(ctx, l))
	})
}
