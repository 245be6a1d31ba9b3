package raft

import (
	"testing"
	"time"

	"github.com/synodkit/synod/sim/simdisk"
)

// The burst takes the disks four election timeouts, and FlightBytes an eighth of one.
func TestBurstDoesNotStallABusyDisk(t *testing.T) {
	config := members(3)
	config.FlightBytes, config.SnapshotEvery = 128<<10, 1000
	script(t, 3, config, func(c *testCluster, s []*testServer) {
		for _, server := range s {
			server.stop().disk = simdisk.New(simdisk.Config{BytesPerSecond: 1 << 20})
		}
		for _, server := range s {
			server.start()
		}
		c.wait(1500 * time.Millisecond)
		var results []error
		for range 128 {
			c.spawn(func() { err := s[0].propose(32 << 10); results = append(results, err) })
		}
		c.wait(6 * time.Second)
		c.Equal(make([]error, 128), results)
	})
}
