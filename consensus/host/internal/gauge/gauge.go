package gauge

import (
	"sync/atomic"
	"time"
)

// Duration is 0 until it is set.
type Duration struct{ nanoseconds atomic.Int64 }

// Get returns the last value that was set.
func (g *Duration) Get() time.Duration { return time.Duration(g.nanoseconds.Load()) }

// Set replaces the value.
func (g *Duration) Set(d time.Duration) { g.nanoseconds.Store(int64(d)) }
