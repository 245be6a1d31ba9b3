package table

import (
	"bytes"
	"container/heap"
	"container/list"
	"context"
	"crypto/mldsa"
	"crypto/mlkem"
	"math/rand"
	v2 "math/rand/v2"
	"sync/atomic"
	"time"
	"uuid"

	"golang.org/x/sync/errgroup"

	"kit/env"
	"kit/registry"
	"kit/stm"
)

var captured struct {
	buffer  bytes.Buffer
	heap    heap.Interface
	list    list.List
	plain   int32
	int32   atomic.Int32
	uint32  atomic.Uint32
	uint64  atomic.Uint64
	uintptr atomic.Uintptr
	rand    rand.Rand
	pcg     v2.PCG
	chacha  v2.ChaCha8
}

func clocks(tx *stm.Tx) {
	time.Until(time.Time{})                // want `\[time\]`
	time.After(1)                          // want `\[time\]`
	time.Tick(1)                           // want `\[time\]`
	time.NewTimer(1)                       // want `\[time\]`
	time.NewTicker(1)                      // want `\[time\]`
	new(time.Ticker).Stop()                // want `\[time\]`
	context.AfterFunc(nil, nil)            // want `\[time\]`
	context.WithDeadline(nil, time.Time{}) // want `\[time\]`
	env.AfterFunc(nil)                     // want `\[time\]`
	env.NewTimer(nil, 1)                   // want `\[time\]`
	env.WithTimeout(nil)                   // want `\[time\]`
	env.Clock{}.Elapsed()                  // want `\[time\]`
}

func tasks(tx *stm.Tx) {
	new(errgroup.Group).TryGo(nil) // want `\[go\]`
	registry.Acquire()             // want `\[go\]`
	registry.Supervise()           // want `\[go\]`
	new(registry.Scope).Daemon()   // want `\[go\]`
	new(registry.Handle).Move()    // want `\[go\]`
	new(registry.Handle).Release() // want `\[go\]`
}

func generators(tx *stm.Tx) {
	captured.rand.Int()      // want `\[rand\]`
	captured.pcg.Uint64()    // want `\[rand\]`
	captured.chacha.Uint64() // want `\[rand\]`
}

func keysAndIDs(tx *stm.Tx) {
	mldsa.GenerateKey(mldsa.MLDSA44()) // want `\[rand\]`
	mlkem.GenerateKey768()             // want `\[rand\]`
	uuid.New()                         // want `\[rand\]`
	uuid.NewV7()                       // want `\[rand\]`
	uuid.Parse(uuid.Nil().String())
}

func changes(tx *stm.Tx) {
	captured.buffer.Next(1)             // want `\[rerun\]`
	captured.buffer.ReadByte()          // want `\[rerun\]`
	captured.buffer.Truncate(1)         // want `\[rerun\]`
	heap.Pop(captured.heap)             // want `\[rerun\]`
	captured.list.InsertAfter(1, nil)   // want `\[rerun\]`
	captured.list.MoveToBack(nil)       // want `\[rerun\]`
	captured.list.Remove(nil)           // want `\[rerun\]`
	atomic.AddInt32(&captured.plain, 1) // want `\[rerun\]`
	captured.int32.Add(1)               // want `\[rerun\]`
	captured.uint32.Add(1)              // want `\[rerun\]`
	captured.uint64.Add(1)              // want `\[rerun\]`
	captured.uintptr.Add(1)             // want `\[rerun\]`
}
