package servicetest

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/service/internal/session"
)

// samplesMax bounds the commands that get a snapshot and a kill, and the writes of a call that all get a kill.
const samplesMax = 32

// checker compares histories of a machine with its unbroken run.
type checker struct {
	subject
	t    *testing.T
	root string // of all directories

	durable  bool
	unbroken []moment // by the number of applied commands
	samples  []int    // the moments that have a snapshot, including the last, and the first if the machine allows
}

// moment is the unbroken run after a command.
type moment struct {
	result, state, records string
	snapshot               []byte
}

// run orders the checks so that each adds one thing to histories that have passed. That thing is at fault.
func (c *checker) run(ctx context.Context) error {
	checks := []func(context.Context) error{
		c.record, c.checkDeterminism, c.checkSharedCommits, c.checkSnapshots, c.checkRestarts,
		c.checkRestores, c.checkViews, c.checkKills, c.checkSavedBytes,
	}
	for _, check := range checks {
		if err := check(ctx); err != nil {
			return err
		}
	}
	return nil
}

// inNewDir gives use an empty directory with a new name.
func (c *checker) inNewDir(use func(dir string) error) error {
	dir, err := os.MkdirTemp(c.root, "")
	if err != nil {
		return err
	}
	return cmp.Or(use(dir), os.RemoveAll(dir))
}

// runs opens the machine once for each function, in the same new directory.
func (c *checker) runs(ctx context.Context, uses ...func(*instance) error) error {
	return c.inNewDir(func(dir string) error {
		for i, use := range uses {
			err := c.with(ctx, disk{dir: dir}, func(m *instance) error {
				if i == 0 && m.applied() > 0 { // a shared database may show only once some run has synced it
					return errSharedDatabase(m)
				}
				return use(m)
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// record makes the unbroken run.
func (c *checker) record(ctx context.Context) error {
	for i := range samplesMax + 1 {
		c.samples = append(c.samples, i*len(c.commands)/samplesMax)
	}
	c.samples = slices.Compact(c.samples)
	err := c.runs(ctx, func(m *instance) error {
		_, c.durable = m.machine.(service.Durable)
		if err := c.note(ctx, m, ""); err != nil {
			return err
		}
		for range c.commands {
			result, err := m.applyNext(ctx)
			if err != nil {
				return err
			}
			if err := m.commit(ctx); err != nil {
				return err
			}
			if err := c.note(ctx, m, result); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("servicetest: in the unbroken run: %w", err)
	}
	if !slices.ContainsFunc(c.unbroken, func(m moment) bool { return m.state != c.unbroken[0].state }) {
		return fmt.Errorf("%w: no command changes what State returns, which is %.80q", ErrConfig, c.unbroken[0].state)
	}
	return nil
}

func (c *checker) note(ctx context.Context, m *instance, result string) error {
	if m.applied() != len(c.unbroken) {
		return errSharedDatabase(m)
	}
	state, err := m.state(ctx)
	if err != nil {
		return failed("State", err)
	}
	now := moment{result: result, state: state, records: string(m.Applier.Records())}
	if slices.Contains(c.samples, m.applied()) {
		now.snapshot, err = m.snapshot(ctx)
	}
	c.unbroken = append(c.unbroken, now)
	if err != nil && m.applied() == 0 { // a replica only warns of that
		c.t.Logf("the machine has no snapshot before its first command: %v", err)
		c.samples = c.samples[1:]
		return nil
	}
	return err
}

// largestSample returns the sample with the longest state, apart from the first.
func (c *checker) largestSample() int {
	return slices.MaxFunc(c.samples[1:], func(a, b int) int { return cmp.Compare(len(c.unbroken[a].state), len(c.unbroken[b].state)) })
}

func errSharedDatabase(m *instance) error {
	return diagnosis{fmt.Errorf("in a new directory, Open has returned a machine with the records of %d commands", m.applied()), ErrConfig}
}

// compare returns how a committed machine differs from the unbroken run after as many commands.
func (c *checker) compare(ctx context.Context, m *instance) error {
	if m.applied() < 0 || m.applied() > len(c.commands) {
		return fmt.Errorf("the records count %d commands, but there are only %d", m.applied(), len(c.commands))
	}
	want := c.unbroken[m.applied()]
	when := fmt.Sprint(" at command ", m.applied())
	state, err := m.state(ctx)
	err = cmp.Or(
		failed("State", err),
		difference("the state"+when, state, want.state),
		difference("the content of the records"+when, string(m.Applier.Records()), want.records),
	)
	if err != nil || !c.canonical || want.snapshot == nil || m.applied() == 0 { // members compare no empty states
		return err
	}
	saved, err := m.snapshot(ctx)
	if err != nil {
		return err
	}
	if err := difference("the snapshot"+when, string(saved), string(want.snapshot)); err != nil {
		return diagnosis{err, ErrNotCanonical}
	}
	return nil
}

// applyUntil applies commands in as few transactions as a replica might, and compares their results.
func (c *checker) applyUntil(ctx context.Context, m *instance, end int) error {
	for m.applied() < end {
		result, err := m.applyNext(ctx)
		if err != nil {
			return err
		}
		if err := difference(fmt.Sprint("the encoded result of command ", m.applied()), result, c.unbroken[m.applied()].result); err != nil {
			return err
		}
		if m.applied() == end || m.applied()%session.CommandsMax == 0 {
			if err := m.commit(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// advance applies commands up to each of the ends, and compares the machine there.
func (c *checker) advance(ctx context.Context, m *instance, ends ...int) error {
	for _, end := range ends {
		if err := c.applyUntil(ctx, m, end); err != nil {
			return err
		}
		if err := c.compare(ctx, m); err != nil {
			return err
		}
	}
	return nil
}

// finish compares the machine, and again after the remaining commands.
func (c *checker) finish(ctx context.Context, m *instance) error {
	return c.advance(ctx, m, m.applied(), len(c.commands))
}

// resume is finish for a reopened machine, which must have kept the commands before its last Sync.
func (c *checker) resume(ctx context.Context, m *instance, synced int) error {
	if err := c.compare(ctx, m); err != nil {
		if !c.durable {
			return diagnosis{err, ErrNotEmpty}
		}
		return err
	}
	if c.durable && m.applied() < synced {
		return diagnosis{fmt.Errorf("the records count %d commands, but %d were synced", m.applied(), synced), ErrRestart}
	}
	return c.advance(ctx, m, len(c.commands))
}

// restoreAndFinish restores a snapshot that was taken at a command, and applies the remaining ones.
func (c *checker) restoreAndFinish(ctx context.Context, m *instance, at int, snapshot []byte) error {
	if err := m.restore(ctx, at, bytes.NewReader(snapshot)); err != nil {
		return err
	}
	return c.finish(ctx, m)
}
