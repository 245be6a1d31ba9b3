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

// Flag is false until it is set.
type Flag struct{ raised atomic.Bool }

// Get returns the last value that was set.
func (g *Flag) Get() bool { return g.raised.Load() }

// Set replaces the value.
func (g *Flag) Set(raised bool) { g.raised.Store(raised) }
