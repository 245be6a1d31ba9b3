package stm

import (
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
		require.Nil(t, p.some.first)
		second := parkIn(bg, p.take)
		require.NotNil(t, p.some.first)
		set(t, p.free, 2)
		require.True(t, first() && second())
		p.requireIdle(t)
	})
}
