package stm

import (
	"fmt"
	"path"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/synodkit/synod/internal/mutation"
	"github.com/synodkit/synod/internal/seam"
)

// debugging is set while debug mode is on. Production asks for it only where a Tx is made, not where one is reused.
var debugging atomic.Pointer[debugger]

// Debug switches debug mode on for the whole process, until all who have switched it on have called stop. It is for
// tests; while it is off it costs nothing. On, transactions that begin are checked, and panic with the places if they
// are wrong:
//
//   - a Tx used after its function has returned; Get and Set on another goroutine;
//   - a transaction inside the body of another;
//   - a body that is not pure: each run is made twice on the same snapshot, the first time for trial, and must read and
//     write the same Vars, the same values, and end alike;
//   - Retry with nothing read, under a context that cannot end, which is found in any mode, but with the place;
//   - a body that changes a value which it has read;
//   - an append in place by a body that fails, or by two goroutines to the same Var;
//   - a value that has changed after the commit that has set it, or after somebody has got it: found at the next Get, or
//     Set of the same pointer. A value that has left its Var, as one taken from a queue has, may change.
//
// Values are compared by what can be reached from them, up to 64 KiB. Functions, channels, structs that hold something
// of sync or sync/atomic, and structs that point to a Var or a lock are passed over: they may change, by rules of their own.
func Debug() (stop func()) {
	for {
		d := debugging.Load()
		if d == nil {
			d = &debugger{bodies: map[string]*extraTx{}, frozen: map[*core]frozen{}, appenders: map[*core]string{}}
			d.users.Store(1)
			if !debugging.CompareAndSwap(nil, d) {
				continue
			}
			pool.vacate()
		} else if n := d.users.Load(); n == 0 || !d.users.CompareAndSwap(n, n+1) {
			continue
		}
		return sync.OnceFunc(func() {
			if d.users.Add(-1) == 0 {
				debugging.Store(nil)
			}
		})
	}
}

// debugger is debug mode.
type debugger struct {
	users  atomic.Int32
	mu     sync.Mutex
	bodies map[string]*extraTx // the goroutines that are in a body

	values    sync.Mutex       // held while looking into values; guards the maps below
	frozen    map[*core]frozen // the value of each Var, which must stay as it is
	appenders map[*core]string // the goroutine that appends to each Var in place
}

// extraTx is what a special transaction has: a Model's, or one of debug mode.
type extraTx struct {
	model     *Model
	d         *debugger
	began     trail
	goroutine string
	pieces    [4]uintptr // of stack, known to be that goroutine's
	run       *look
	stale     bool // the attempt has read a Var that was overwritten since; see inspect
}

// debugTx is a Tx whose bodies go through runChecked.
func debugTx() *Tx {
	tx := newTx()
	if d := debugging.Load(); d != nil {
		tx.extra = &extraTx{d: d, began: here()}
	}
	return tx
}

// runChecked runs a body with all that debug mode looks for.
func (tx *Tx) runChecked(b erased) (err error) {
	x := tx.extra
	defer x.d.enter(x)()
	tx.makeSpecial(x)
	trial := x.try(tx, func(tx *Tx) (any, error) { err := b.run(tx); return b.result(), err })
	x.run = newLook()
	returned := false
	defer func() {
		if tx.end == aborted || tx.end == finished && !returned {
			return // lost against another transaction; or a panic of the body's own
		}
		wrong := ""
		x.inspect(tx, func() {
			x.run.ends(b.result(), err, tx.end == retried || isRetry(err))
			wrong = x.run.differs(trial)
		})
		if wrong != "" {
			tx.end = finished // so that the engine lets the panic pass
			panic("stm: the body is not pure: " + wrong + "; " + x.origin())
		}
		if tx.end == finished && err == nil {
			x.freeze(tx)
		}
	}()
	err = b.run(tx)
	returned = true
	return err
}

// try runs f for trial: what it writes is undone.
func (x *extraTx) try(tx *Tx, f func(*Tx) (any, error)) *look {
	x.run = newLook()
	x.stale = false
	tx.inPlace = inPlaceCheck{watch: mutation.New(tx.world != nil)}
	s := tx.save()
	r, _, done, err := firstOf(tx, []func(*Tx) (any, error){f})
	tx.undoTo(s)
	x.inspect(tx, func() {
		x.run.ends(r, err, !done)
		outputs := []any{r}
		for _, set := range x.run.writes {
			outputs = append(outputs, set.value)
		}
		tx.inPlace.endTrial(x, outputs, done && err != nil)
	})
	if set, ok := x.run.writes[tx.inPlace.found]; ok {
		tx.inPlace.setAt = set.at.String()
	}
	return x.run
}

// inspect runs f, which looks into values, unless a Var that the attempt has read was overwritten.
// Its value may then have a new owner, who is free to change it.
func (x *extraTx) inspect(tx *Tx, f func()) {
	x.d.values.Lock()
	defer x.d.values.Unlock()
	x.stale = x.stale || !tx.valid()
	if !x.stale {
		f()
	}
}

// forever is what is said of a Retry that nothing can end.
func (tx *Tx) forever() string {
	const forever = "stm: Retry with nothing read would wait for ever"
	if tx.extra == nil || tx.extra.d == nil {
		return forever
	}
	return forever + "; " + tx.extra.origin()
}

// enter marks the goroutine as one that is in a body.
func (d *debugger) enter(x *extraTx) (leave func()) {
	if x.goroutine == "" {
		x.goroutine = seam.GoroutineID()
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if outer := d.bodies[x.goroutine]; outer != nil {
		panic("stm: a transaction inside the body of another: " + x.origin() + ", the other at " + outer.began.String())
	}
	d.bodies[x.goroutine] = x
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.bodies, x.goroutine)
	}
}

func (x *extraTx) origin() string { return "the transaction began at " + x.began.String() }

const misuse = "stm: Tx used outside its function"

// misuse is what is said of a Tx that is used when it is over.
func (tx *Tx) misuse() string {
	if tx.extra == nil || tx.extra.d == nil {
		return misuse
	}
	return misuse + ", at " + here().String() + "; " + tx.extra.origin()
}

// here checks that x is used on its goroutine.
func (x *extraTx) here() {
	var on byte
	piece := uintptr(unsafe.Pointer(&on)) >> pieceBits
	if slices.Contains(x.pieces[:], piece) {
		return
	}
	if seam.GoroutineID() != x.goroutine {
		panic(misuse + ": on another goroutine, at " + here().String() + "; " + x.origin())
	}
	x.pieces[piece%uintptr(len(x.pieces))] = piece
}

// lookup is Get in a special or contended transaction.
func (tx *Tx) lookup(c *core, t valueType) (uint64, unsafe.Pointer) {
	x := tx.extra
	if x == nil {
		w, p := tx.read(c)
		tx.checkRead(c, p, t)
		if c == tx.loser && tx.written(c) == nil {
			p = tx.inPlace.overtaken(c, p)
		}
		return w, p
	}
	if x.model != nil {
		return x.model.lookup(tx, c, t)
	}
	x.here()
	w, p := tx.read(c)
	first := !x.run.reads[c]
	x.run.reads[c] = true
	if own, ok := x.run.writes[c]; c.kind != kindWord && !(ok && own.p == p) {
		got := setting{p: p, value: decodeAs(t, c.kind, w, p).Interface(), at: here()}
		x.inspect(tx, func() {
			if first {
				tx.checkRead(c, p, t)
			}
			x.d.check(c, got)
		})
	}
	return w, p
}

// assign is Set in a special transaction.
func (tx *Tx) assign(c *core, w uint64, p unsafe.Pointer, t valueType) {
	x := tx.extra
	if x.model == nil {
		x.here()
	} else {
		x.model.slotOf(c, t)
	}
	e := tx.writeTo(c)
	e.w, e.p = w, p
	if x.model != nil {
		return
	}
	s := setting{p: p, value: decodeAs(t, c.kind, w, p).Interface(), at: here()}
	if c.kind == kindPtr {
		x.inspect(tx, func() { x.d.check(c, s) })
	}
	x.run.writes[c] = s
}

// trail is the callers of something, to be named if need be.
type trail [20]uintptr

func here() (t trail) {
	runtime.Callers(2, t[:])
	return t
}

// String is the first place outside the packages under stm and sync, or else outside this package.
func (t trail) String() string {
	var first runtime.Frame
	frames := runtime.CallersFrames(t[:])
	for {
		f, more := frames.Next()
		if f.File != "" && !isEngine(f) && !isContainer(f) {
			return fileAndLine(f)
		}
		if first.File == "" || isEngine(first) {
			first = f
		}
		if !more {
			return fileAndLine(first)
		}
	}
}

// The runtime separates the parts of a file's name with slashes on every system.
func fileAndLine(f runtime.Frame) string {
	return fmt.Sprint(path.Join(path.Base(path.Dir(f.File)), path.Base(f.File)), ":", f.Line)
}

// isContainer reports whether f is in a package that keeps the values of its callers in Vars.
func isContainer(f runtime.Frame) bool {
	module := strings.TrimSuffix(reflect.TypeFor[core]().PkgPath(), "stm")
	inside := strings.HasPrefix(f.Function, module+"stm/") || strings.HasPrefix(f.Function, module+"sync/")
	return inside && !strings.HasSuffix(f.File, "_test.go")
}

// isEngine reports whether f is in this package, but for its tests.
func isEngine(f runtime.Frame) bool {
	return strings.HasPrefix(f.Function, reflect.TypeFor[core]().PkgPath()+".") && !strings.HasSuffix(f.File, "_test.go")
}
