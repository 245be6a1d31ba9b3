package stm

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// A queue may stand in for a transaction only if nothing but a write can make the predicate true.
func TestWhichPredicatesACondWatches(t *testing.T) {
	v := NewVar(0)
	for name, c := range map[string]struct {
		after   func(*Tx) bool // the rest of the predicate, which has read v
		watched bool
	}{
		"false": {func(*Tx) bool { return false }, true},
		"true":  {func(*Tx) bool { return true }, false},
		"writes": {func(tx *Tx) bool {
			v.Set(tx, 1)
			return false
		}, false},
		"waits for an instant": {func(tx *Tx) bool {
			tx.WakeAt(tx.Now().Add(time.Hour))
			return false
		}, false},
		"retries": {func(tx *Tx) bool {
			_, err := Select[int](tx)
			return err == nil
		}, false},
	} {
		cond := NewCond(func(tx *Tx) bool { return v.Get(tx) == 0 && c.after(tx) })
		require.Equal(t, c.watched, cond.probe(time.Time{}), name)
		tx := newTx()
		tx.begin()
		cond.Holds(tx)
		require.Equal(t, c.watched, len(tx.misses) == 1, name)
	}
}

func TestWhenAWaitForACondIsAPlainOne(t *testing.T) {
	tx := newTx()
	tx.begin()
	NewVar(0).Get(tx)
	NewCond(func(*Tx) bool { return false }).Holds(tx)
	require.Empty(t, tx.misses, "the predicate has read nothing")

	tx.mode = special
	NewCond(func(tx *Tx) bool {
		tx.read(&NewVar(0).c)
		return false
	}).Holds(tx)
	require.Empty(t, tx.misses, "the transaction is in debug mode")

	tx.begin()
	tx.rs = make([]read, 0, compactReadsFrom)
	newTokenPool().some.Holds(tx)
	require.Empty(t, tx.misses, "a compaction may have moved its reads")
}

func TestCondDoesNotBeginToWatchAfterAWrite(t *testing.T) {
	for _, written := range []bool{false, true} {
		c := newTokenPool().some
		c.state = condOwned
		require.False(t, c.advance(condOwned, condArming), "nobody waits")
		c.first = &condWaiter{}
		require.True(t, c.advance(condOwned, condArming))
		if written {
			c.changed()
		}
		require.Equal(t, !written, c.advance(condArming, condWatching))
	}
}

func TestOnlyTheSecondWaiterOfACondQueues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newTokenPool()
		first := parkIn(bg, p.take)
		require.False(t, p.queued())
		second := parkIn(bg, p.take)
		require.True(t, p.queued())
		set(t, p.free, 2)
		require.True(t, first() && second())
		p.requireIdle(t)
	})
}

func TestCondNeedsAPredicate(t *testing.T) {
	require.PanicsWithValue(t, "stm: NewCond needs a predicate, got nil", func() { NewCond(nil) })
}

// The write comes after the owner has found the predicate false, and before it has registered the watch.
func TestCondWakesAWaiterAfterAWriteThatItsWatchCameTooLateFor(t *testing.T) {
	v := NewVar(0)
	c := NewCond(func(tx *Tx) bool {
		holds := v.Get(tx) > 0
		onItsOwn(func() { v.Store(bg, 1) })
		return holds
	})
	m := &condWaiter{wait: newWait()}
	c.enqueue(m, time.Time{})
	require.True(t, m.wait.fired && m.owner)
}

func TestInstantOutsideThePredicateStillEndsAWaitInAQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, at := queuedPool(), time.Now().Add(time.Second)
		ended := parkIn(bg, func(tx *Tx) error {
			tx.WakeAt(at)
			tx.Check(p.some.Holds(tx) || !tx.Now().Before(at))
			return nil
		})
		require.True(t, p.queued())
		pass(time.Second)
		require.True(t, ended())
		p.requireIdle(t)
	})
}

func TestQueueOfACondOutlastsAWaiterThatLeaves(t *testing.T) {
	for leaving := range 3 {
		synctest.Test(t, func(t *testing.T) {
			p := queuedPool()
			var cancels []func()
			for range 3 {
				ctx, cancel := context.WithCancel(t.Context())
				cancels = append(cancels, cancel)
				parkIn(ctx, p.take)
			}
			cancels[leaving]()
			synctest.Wait()
			require.EqualValues(t, 3, p.runs.Load(), "nobody else is woken")
			set(t, p.free, 2)
			synctest.Wait()
			require.Zero(t, p.free.Load(bg))
			p.requireIdle(t)
		})
	}
}

// In its first run the transaction finds the Cond false, and is lost. The second reads another Var in that place.
func TestCondOfALostRunIsForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, other, runs := queuedPool(), NewVar(0), 0
		ended := parkIn(t.Context(), func(tx *Tx) error {
			runs++
			if runs == 1 {
				p.some.Holds(tx)
				tx.doom(aborted)
			}
			return untilPositive(other)(tx)
		})
		set(t, other, 1)
		require.True(t, ended())
	})
}
