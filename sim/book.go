package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/synodkit/synod/internal/seam"
	"github.com/synodkit/synod/sim/record"
)

// book writes a record.Run. All methods do nothing on a nil book.
type book struct {
	run   record.Run
	moves int // of time, before the step
	tasks map[*Task]int
	vars  map[uint32]int
	seen  [][2]int       // of each Var, the last steps that have it among Reads and among Writes
	ways  map[any][]sent // what is on each way between nodes, in order
	open  map[any]int    // faults that last, by what they were begun with
}

// sent is a part of what is on a way.
type sent struct{ message, left int }

func newBook() *book {
	return &book{tasks: map[*Task]int{}, vars: map[uint32]int{}, ways: map[any][]sent{}, open: map[any]int{}}
}

func (b *book) task(t *Task) int {
	if i, ok := b.tasks[t]; ok {
		return i
	}
	task := record.Task{Name: t.name, Path: t.Path(), Parent: -1, Timer: t.own}
	if t.parent != nil {
		task.Parent = b.task(t.parent)
	}
	if t.life != nil {
		task.Machine = t.life.name
	}
	b.run.Tasks = append(b.run.Tasks, task)
	b.tasks[t] = len(b.run.Tasks) - 1
	return b.tasks[t]
}

// now is the step that is being taken.
func (b *book) now() *record.Step {
	if len(b.run.Steps) == 0 {
		return new(record.Step)
	}
	return &b.run.Steps[len(b.run.Steps)-1]
}

func (b *book) step(e *engine, t *Task) {
	if b != nil {
		b.moves = e.moves
		b.run.Steps = append(b.run.Steps, record.Step{At: e.now, Task: b.task(t)})
	}
}

func (b *book) effect(f *seam.Effect) {
	if b == nil {
		return
	}
	s := b.now()
	s.Reads, s.Writes = b.add(s.Reads, f.Reads, 0), b.add(s.Writes, f.Writes, 1)
	s.Waits = s.Waits || f.Blocked
	if sites, ok := f.Labels.(seam.Sites); ok {
		sites.EachSite(func(id uint32, site string) {
			i := b.name(id)
			b.run.Origins[i] = site
		})
	}
	if f.Labels != nil {
		f.Labels.Each(func(id uint32, label string) {
			i := b.name(id)
			b.run.Vars[i], _ = b.describe(id, label)
		})
	}
}

// describe returns a Var's name for reports, and its origin. An unlabelled Var is named by its site.
func (b *book) describe(id uint32, label string) (name, origin string) {
	if b == nil {
		return label, ""
	}
	i := b.name(id)
	origin = b.run.Origins[i]
	if label == "" || label == unlabelled {
		_, site, _ := strings.Cut(origin, " at ")
		return fmt.Sprintf("var@%s#%d", site, id), origin
	}
	return label, origin
}

// unlabelled is what stm calls a Var without a label.
const unlabelled = "(unlabelled)"

// name is the place of a Var or context. What has no label by the end is a context.
func (b *book) name(id uint32) int {
	i, ok := b.vars[id]
	if !ok {
		i = len(b.run.Vars)
		b.vars[id] = i
		b.run.Vars = append(b.run.Vars, fmt.Sprint("ctx#", id))
		b.run.Origins = append(b.run.Origins, "")
		b.seen = append(b.seen, [2]int{})
	}
	return i
}

// add adds to a step's reads (list 0) or writes (list 1) what is not there yet.
func (b *book) add(to []int, ids []uint32, list int) []int {
	now := len(b.run.Steps)
	for _, id := range ids {
		if i := b.name(id); b.seen[i][list] != now {
			b.seen[i][list] = now
			to = append(to, i)
		}
	}
	return to
}

func (b *book) wake(e *engine, t *Task) {
	if b != nil && b.moves == e.moves { // else it is time that wakes it
		b.now().Wakes = append(b.now().Wakes, b.task(t))
	}
}

func (b *book) spawn(t *Task) {
	if b != nil {
		b.now().Starts = append(b.now().Starts, b.task(t))
		if t.life != nil {
			b.end(t.life.machine) // it is up again
		}
	}
}

func (b *book) await(t *Task) {
	if b != nil {
		b.now().Awaits = append(b.now().Awaits, b.task(t))
	}
}

func (b *book) join(t *Task) {
	if b != nil {
		b.now().Joins = append(b.now().Joins, b.task(t))
	}
}

func (b *book) choice(label string, k int) { b.note("chooses %s=%d", label, k) }

func (b *book) fault(site string, err error) { b.note("fails at %s: %v", site, err) }

func (b *book) note(format string, args ...any) {
	if b != nil {
		b.now().Notes = append(b.now().Notes, fmt.Sprintf(format, args...))
	}
}

func (b *book) crash(l *life) {
	if b != nil {
		b.note("crashes %s", l.name)
		b.end(l) // its pause
		b.begin(l.machine, record.Fault{What: "down", Nodes: []string{l.name}})
	}
}

// begin opens a fault that lasts until end is called with the same key.
func (b *book) begin(key any, f record.Fault) {
	b.end(key)
	f.From = max(len(b.run.Steps)-1, 0)
	b.open[key] = len(b.run.Faults)
	b.run.Faults = append(b.run.Faults, f)
}

func (b *book) end(key any) {
	if i, ok := b.open[key]; ok {
		b.run.Faults[i].To = len(b.run.Steps) - 1
		delete(b.open, key)
	}
}

// close adds how things stand at the end.
func (b *book) close(e *engine) {
	if b == nil {
		return
	}
	for _, i := range b.open {
		b.run.Faults[i].To = len(b.run.Steps)
	}
	ts := slices.DeleteFunc(slices.Clone(e.tasks), func(t *Task) bool { return t.beside || t.at >= 0 })
	slices.SortFunc(ts, func(x, y *Task) int { return cmp.Compare(x.age, y.age) })
	for _, t := range ts {
		w := record.Wait{Task: b.task(t)}
		for _, x := range e.waits(t) {
			w.For = append(w.For, x.label)
		}
		b.run.Waiting = append(b.run.Waiting, w)
	}
	round := e.ring()
	for i, t := range round.path {
		b.run.Cycle = append(b.run.Cycle, record.Wait{Task: b.task(t), For: []string{round.way[2*i+1]}})
	}
}
