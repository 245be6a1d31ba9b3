package compat_test

import (
	"testing"
	"time"

	anacrolix "github.com/anacrolix/stm"

	"github.com/synodkit/synod/stm/compat"
)

// BenchmarkSpeedup alternates between both libraries and reports the ratio of their times.
func BenchmarkSpeedup(b *testing.B) {
	ours, theirs := compat.NewVar(0), anacrolix.NewVar(0)
	inc := func(n int) int { return n + 1 }
	for _, row := range []struct {
		name         string
		ours, theirs func()
	}{
		{"read", func() { compat.Atomically(ours.Get) }, func() { anacrolix.Atomically(theirs.Get) }},
		{
			"update",
			func() { compat.Atomically(compat.VoidOperation(func(tx *compat.Tx) { ours.Set(tx, ours.Get(tx)+1) })) },
			func() {
				anacrolix.Atomically(anacrolix.VoidOperation(func(tx *anacrolix.Tx) { theirs.Set(tx, theirs.Get(tx)+1) }))
			},
		},
		{"AtomicModify", func() { compat.AtomicModify(ours, inc) }, func() { anacrolix.AtomicModify(theirs, inc) }},
		{"AtomicSet", func() { compat.AtomicSet(ours, 1000) }, func() { anacrolix.AtomicSet(theirs, 1000) }},
		{"AtomicGet", func() { compat.AtomicGet(ours) }, func() { anacrolix.AtomicGet(theirs) }},
	} {
		b.Run(row.name, func(b *testing.B) {
			const calls = 10_000
			var spent [2]time.Duration
			for b.Loop() {
				for i, f := range []func(){row.ours, row.theirs} {
					start := time.Now()
					for range calls {
						f()
					}
					spent[i] += time.Since(start)
				}
			}
			b.ReportMetric(float64(spent[0])/calls/float64(b.N), "ns/op")
			b.ReportMetric(float64(spent[1])/float64(spent[0]), "x-faster")
		})
	}
}
