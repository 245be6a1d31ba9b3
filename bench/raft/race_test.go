package raft

import (
	"fmt"
	"testing"
)

// BenchmarkRace is logs in memory. An operation is a turn of each.
func BenchmarkRace(b *testing.B) {
	for _, c := range []struct{ outstanding, each int }{{1, 50_000}, {128, 300_000}, {1024, 300_000}} {
		b.Run(fmt.Sprintf("outstanding=%d", c.outstanding), func(b *testing.B) {
			race(b, c.outstanding, c.each, map[string]func(*testing.B) cluster{"synod": startOurs(false), "etcd": startTheirs(false)})
		})
	}
}

// BenchmarkDisk is logs that are synced: a leader of either sends entries before it has them on its own disk.
func BenchmarkDisk(b *testing.B) {
	for _, c := range []struct{ outstanding, each int }{{1, 500}, {128, 20_000}, {1024, 50_000}} {
		b.Run(fmt.Sprintf("outstanding=%d", c.outstanding), func(b *testing.B) {
			race(b, c.outstanding, c.each, map[string]func(*testing.B) cluster{"synod": startOurs(true), "etcd": startTheirs(true)})
		})
	}
}

// BenchmarkSustained is BenchmarkDisk for long enough that pebble flushes tables.
func BenchmarkSustained(b *testing.B) {
	race(b, 1024, 1_000_000, map[string]func(*testing.B) cluster{"synod": startOurs(true), "etcd": startTheirs(true)})
}
