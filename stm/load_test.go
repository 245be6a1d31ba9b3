package stm

import (
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

// A commit releases its Vars one by one. Its other writes may be visible already, so a Load of a
// Var that it still holds must not return the old value.
func TestLoadWaitsForACommitInProgress(t *testing.T) {
	for range 100 {
		v := NewVar(0)
		version := v.c.lock.Load()
		v.c.lock.Store(version | lockBit)
		started, loaded := make(chan struct{}), make(chan int)
		go func() {
			close(started)
			loaded <- v.Load(bg)
		}()
		<-started
		runtime.Gosched()
		v.c.publish(encode(v.c.kind, 1))
		v.c.lock.Store(version + tick)
		require.Equal(t, 1, <-loaded)
	}
}
