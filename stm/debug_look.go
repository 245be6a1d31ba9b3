package stm

import (
	"fmt"
	"reflect"
	"slices"
	"unsafe"
)

// look is what can be seen of one run of a body.
type look struct {
	reads   map[*core]bool
	writes  map[*core]setting // the last Set of each, those undone too
	value   any
	print   uint64
	err     string
	retried bool
}

// setting is one Set, or the first sight of a value that nobody has set.
type setting struct {
	p     unsafe.Pointer
	value any
	print uint64
	at    trail
}

// frozen is a value that was set, or got, and must not change.
type frozen struct {
	setting
	got bool // it was not seen to be set
}

func newLook() *look { return &look{reads: map[*core]bool{}, writes: map[*core]setting{}} }

func (l *look) ends(value any, err error, retried bool) {
	for c, s := range l.writes {
		s.print = printOf(s.value)
		l.writes[c] = s
	}
	if l.retried = retried; retried {
		return
	}
	l.value, l.print = value, printOf(value)
	if err != nil {
		l.err = fmt.Sprintf("%T: %v", err, err)
	}
}

// differs says how the run l differs from the run before, on the same snapshot. Vars that a run has made itself are
// counted, not compared: the other has made others.
func (l *look) differs(before *look) string {
	switch {
	case l.retried != before.retried:
		return "one run retries, another does not"
	case l.err != before.err:
		return fmt.Sprintf("it ends with error %q, then with %q", before.err, l.err)
	case l.print != before.print:
		return fmt.Sprintf("its result is %s, then %s", short(before.value), short(l.value))
	}
	if a, b := others(before.reads, l.reads), others(l.reads, before.reads); a != b {
		return fmt.Sprintf("it reads %s, then %s", a, b)
	}
	for c, s := range l.writes {
		if was, ok := before.writes[c]; ok && was.print != s.print {
			return fmt.Sprintf("it sets %s to %s, then to %s, at %s", name(c, s.value), short(was.value), short(s.value), s.at)
		}
	}
	if a, b := others(before.writes, l.writes), others(l.writes, before.writes); a != b {
		return fmt.Sprintf("it writes %s, then %s", a, b)
	}
	return ""
}

// others are the Vars that only a has. Those that a run may have made itself are only counted: the other run has made
// others.
func others[V any](a, b map[*core]V) string {
	var all []string
	fresh := 0
	for c := range a {
		if _, ok := b[c]; ok {
			continue
		}
		if isFresh(c) {
			fresh++
			continue
		}
		all = append(all, name(c, nil))
	}
	slices.Sort(all)
	return fmt.Sprintf("%q and %d new ones", all, fresh)
}

// isFresh reports whether c may have been made by the run that uses it: no commit, step or name has left a mark on it.
func isFresh(c *core) bool {
	return c.lock.Load()&^(waitBit|serialBit|lockBit) == 0 && c.owner.Load() == 0 && c.label() == ""
}

// name is c's label; without one its type must do.
func name(c *core, value any) string {
	if s := c.label(); s != "" || value == nil {
		return "Var " + c.name()
	}
	return "an unlabelled Var[" + reflect.TypeOf(value).String() + "]"
}

func short(x any) string {
	s := fmt.Sprintf("%v", x)
	if len(s) > 60 {
		s = s[:60] + "..."
	}
	return s
}

// frozenMax values are remembered; then it begins anew.
const frozenMax = 1 << 16

// check compares the committed value of c, which is got or set again, with what it was. It must stay as it is from now on.
func (d *debugger) check(c *core, s setting) {
	if _, committed := c.value(); s.p != committed {
		return
	}
	s.print = printOf(s.value)
	f, ok := d.frozen[c]
	if !ok || f.p != s.p {
		d.remember(c, frozen{s, true})
		return
	}
	if f.print == s.print {
		return
	}
	how := "its Set"
	if f.got {
		how = "it was got"
	}
	panic(fmt.Sprintf("stm: the value of %s has changed after %s at %s; seen at %s", name(c, s.value), how, f.at, s.at))
}

// freeze remembers what an attempt is about to commit. After the commit, the values could already have moved on.
func (x *extraTx) freeze(tx *Tx) {
	x.d.values.Lock()
	defer x.d.values.Unlock()
	for i := range tx.ws {
		e := &tx.ws[i]
		delete(x.d.frozen, e.c)
		if s := x.run.writes[e.c]; !x.stale && e.p != nil && e.p == s.p {
			x.d.remember(e.c, frozen{s, false})
		}
	}
	tx.after = slices.Insert(tx.after, 0, x.d.awaitInspection)
}

// awaitInspection keeps a committer from using what it has taken out of a Var while another attempt still looks into it.
func (d *debugger) awaitInspection() {
	d.values.Lock()
	defer d.values.Unlock()
}

func (d *debugger) remember(c *core, f frozen) {
	if len(d.frozen) >= frozenMax {
		clear(d.frozen)
	}
	f.value = nil
	d.frozen[c] = f
}

// runModel is Model.Run in debug mode: twice, with the same end.
func (d *debugger) runModel(m *Model, s State, body func(tx *Tx) error) Step {
	x := &extraTx{d: d, began: here()}
	defer d.enter(x)()
	first := m.run(s, body)
	first.Reads, first.Writes = slices.Clone(first.Reads), slices.Clone(first.Writes)
	second := m.run(s, body)
	if a, b := fmt.Sprintf("%q %v %v", first.Next, first.Err, first.Reads), fmt.Sprintf("%q %v %v", second.Next, second.Err, second.Reads); a != b {
		panic("stm: the body is not pure: on the same state it gives two steps; it was run at " + x.began.String())
	}
	return second
}
