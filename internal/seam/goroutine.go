package seam

import (
	"bytes"
	"runtime"
)

// GoroutineID returns the number of the running goroutine. It costs microseconds.
func GoroutineID() string {
	var buf [32]byte
	id, _, _ := bytes.Cut(buf[len("goroutine "):runtime.Stack(buf[:], false)], []byte(" "))
	return string(id)
}
