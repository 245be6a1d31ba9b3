package waitlist

import (
	"context"
	"sync"
	"sync/atomic"
	"unsafe"
	"weak"
)

// List is the waits under one context. It holds them weakly: whoever can reach it must not be able to wake them, or the
// runtime would find no goroutine leaking that waits in one. The zero value is empty.
type List struct {
	mu    sync.Mutex
	waits []weakPlace
	parks uint64 // how many have ever entered

	watched contextPointer // see Watch
	sleeper Sleeper
}

// Key is what a context is asked for by a transaction that parks under it. The answer is a *List, or nil.
type Key struct{}

// IdentifiesTask makes Key a seam.TaskKey.
func (Key) IdentifiesTask() {}

// Under is the list that ctx answers with, or nil.
func Under(ctx context.Context) *List {
	l, _ := ctx.Value(Key{}).(*List)
	return l
}

// Place is a wait's place in a list. It is a part of what On points to.
type Place struct {
	On     Wait
	self   weakPlace // made once
	asleep bool      // it is the list's sleeper; guarded by its mu
	at     int32     // index in the list; guarded by its mu
}

// Wait is a transaction that waits. Its methods are called under the lock of the list it is in, by any goroutine; from
// its registration with the Vars until it has left the list they must find it unchanged.
type Wait interface {
	// Each calls f for every Var waited for, each once, with its address and label, empty if it has none.
	Each(f func(v uintptr, label string))
	// Ends reports whether the wait ends without another write: it has been woken, it has an instant, or its context
	// has ended or has a deadline.
	Ends() bool
}

// Enter puts p into l. The goroutine is about to park, and registered with the Vars.
func (l *List) Enter(p *Place) {
	l.enter(p)
	l.mu.Unlock()
}

// enter returns with mu locked.
func (l *List) enter(p *Place) {
	if p.self == nil {
		p.self = weak.Make(p)
	}
	l.mu.Lock()
	p.at = int32(len(l.waits))
	l.waits = append(l.waits, p.self)
	l.parks++
}

// Leave takes p out of l. The goroutine goes on.
func (l *List) Leave(p *Place) {
	l.mu.Lock()
	if p.asleep {
		l.sleeper, p.asleep = nil, false
	}
	last := len(l.waits) - 1
	if int(p.at) != last { // goroutines share the context: the last wait fills the gap
		l.waits[p.at] = l.waits[last]
		if moved := l.waits[last].Value(); moved != nil {
			moved.at = p.at
		}
	}
	l.waits = l.waits[:last]
	l.mu.Unlock()
}

// Each calls f for every wait in l; none of them ends meanwhile. The result is how many have ever entered: if it is the
// same twice, every wait that was in l both times was in it all the time.
func (l *List) Each(f func(w Wait)) (parks uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.waits {
		if p := p.Value(); p != nil {
			f(p.On)
		}
	}
	return l.parks
}

// weakPlace is a weak.Pointer[Place] that importers need not compile.
type weakPlace interface{ Value() *Place }

// contextPointer is an atomic.Pointer[Context] that importers need not compile.
type contextPointer struct{ p unsafe.Pointer }

func (a *contextPointer) Load() *Context   { return (*Context)(atomic.LoadPointer(&a.p)) }
func (a *contextPointer) Store(x *Context) { atomic.StorePointer(&a.p, unsafe.Pointer(x)) }
