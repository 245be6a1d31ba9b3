package testport

import (
	"fmt"
	"net"
	"os"
	"runtime"
	"syscall"
	"testing"
)

const (
	lowest    = 10_000
	blocks    = 300
	blockSize = 64 // including the port that holds the block
)

// Reserve returns the first of n consecutive ports that are free for TCP and UDP on 127.0.0.1. They
// stay reserved until the test and its later cleanups have ended.
func Reserve(t testing.TB, n int) int {
	t.Helper()
	if n >= blockSize {
		t.Fatalf("testport: %d ports, limit is %d", n, blockSize-1)
	}
	for i := range blocks {
		first := lowest + (os.Getpid()+i)%blocks*blockSize
		holder, err := net.Listen("tcp", Address(first))
		if err != nil {
			continue
		}
		if Free(first+1, n) {
			t.Cleanup(func() { _ = holder.Close() })
			return first + 1
		}
		_ = holder.Close()
	}
	t.Fatalf("testport: none of %d blocks has %d free ports", blocks, n)
	return 0
}

// Free reports whether nothing uses any of n ports on 127.0.0.1.
func Free(first, n int) bool {
	// A child that a parallel test forks meanwhile would hold the probing socket until its exec. On some
	// other systems, package net takes this lock itself.
	if runtime.GOOS == "linux" {
		syscall.ForkLock.RLock()
		defer syscall.ForkLock.RUnlock()
	}
	for port := first; port < first+n; port++ {
		l, err := net.Listen("tcp", Address(port))
		if err != nil {
			return false
		}
		_ = l.Close()
		u, err := net.ListenPacket("udp", Address(port))
		if err != nil {
			return false
		}
		_ = u.Close()
	}
	return true
}

// Address returns a port's address on 127.0.0.1.
func Address(port int) string { return fmt.Sprint("127.0.0.1:", port) }
