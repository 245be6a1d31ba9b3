package stm

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestYieldsOnlyWhileItPays(t *testing.T) {
	const waits = 1_000_000
	var p yieldPolicy
	clockReads := 0
	yields := func(changed bool, took time.Duration) (n int) {
		var untimed time.Duration
		for range waits {
			if !p.due() {
				continue
			}
			n++
			untimed += took
			if !p.timed() {
				p.record(changed, 0)
				continue
			}
			p.record(changed, untimed)
			untimed = 0
			clockReads++
		}
		return n
	}
	require.Equal(t, waits, yields(true, time.Microsecond), "hand-offs")
	require.Less(t, clockReads, waits/3)
	require.Less(t, yields(false, time.Microsecond), waits/500, "idle waits")
	require.LessOrEqual(t, yields(true, 20*time.Millisecond), 5+yieldsPerTiming, "behind busy goroutines")
	require.Greater(t, yields(true, time.Microsecond), waits*3/4, "hand-offs again")
}
