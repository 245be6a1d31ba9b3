package servicetest

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service"
)

// blockedAfter is how long a call may wait for a view or a transaction before the check goes on without it.
// Such a wait slows a replica down, but is no fault.
const blockedAfter = time.Second

// repeatedSaves reveals the order of a Go map. One of two entries changes its order once in eight times.
const repeatedSaves = 200

// interlude is what happens to a machine while a view is open. The view is saved at the call of saveNow.
type interlude func(ctx context.Context, m *instance, saveNow func()) error

func (c *checker) checkViews(ctx context.Context) error {
	err := c.atSamples(ErrViewChanged, "a view was opened at command %d, saved after the other commands, and restored", func(at int) error {
		return c.checkView(ctx, at, c.applyRest)
	})
	if err != nil {
		return err
	}
	return c.atSamples(ErrViewChanged, "a view was opened at command %d, saved between the next Apply and its Commit, and restored", func(at int) error {
		if at == len(c.commands) {
			return nil
		}
		return c.checkView(ctx, at, applyOne)
	})
}

// applyRest also opens a second view where that is allowed, but only for one sample, since it may have to wait.
func (c *checker) applyRest(ctx context.Context, m *instance, saveNow func()) error {
	secondView := c.canonical && m.applied() == c.samples[len(c.samples)/2]
	defer saveNow()
	if err := c.applyUntil(ctx, m, len(c.commands)); err != nil {
		return err
	}
	if err := m.sync(ctx); err != nil || !secondView {
		return err
	}
	_, err := m.snapshot(ctx)
	return err
}

func applyOne(ctx context.Context, m *instance, saveNow func()) error {
	if _, err := m.applyNext(ctx); err != nil {
		return err
	}
	saveNow()
	return m.commit(ctx)
}

func (c *checker) checkView(ctx context.Context, at int, meanwhile interlude) error {
	var saved []byte
	err := c.runs(ctx, func(m *instance) (err error) {
		if err := c.applyUntil(ctx, m, at); err != nil {
			return err
		}
		saved, err = c.saveLate(ctx, m, meanwhile)
		return err
	})
	if err != nil {
		return err
	}
	return c.runs(ctx, func(m *instance) error { return c.restoreAndFinish(ctx, m, at, saved) })
}

// saveLate opens a view and saves it on another task, since either may wait for the other.
func (c *checker) saveLate(ctx context.Context, m *instance, meanwhile interlude) (saved []byte, err error) {
	err = registry.Run(ctx, func(scoped context.Context, s *registry.Scope) error {
		view, err := registry.Acquire(s, "view", func(context.Context) (service.View, error) { return m.Applier.OpenSnapshot(ctx) },
			func(_ context.Context, v service.View) error { v.Release(); return nil })
		if err != nil {
			return failed("OpenSnapshot", err)
		}
		untilDue, markDue := env.WithCancel(scoped)
		untilSaved, markSaved := env.WithCancel(scoped)
		s.Go("save", func(ctx context.Context) (err error) {
			defer markSaved()
			defer view.Release(ctx) // it has no error
			if env.Sleep(untilDue, blockedAfter) == nil {
				c.t.Logf("the machine seems to wait for an open view, so that is saved after %v", blockedAfter)
			}
			saved, err = saveRepeatedly(ctx, view.Value())
			return err
		})
		return meanwhile(ctx, m, func() {
			markDue()
			_ = env.Sleep(untilSaved, blockedAfter)
		})
	})
	return saved, err
}

func repeatable(view service.View) bool {
	r, ok := view.(host.RepeatableView)
	return ok && r.Repeatable()
}

// saveRepeatedly saves a view twice if it allows that.
func saveRepeatedly(ctx context.Context, view service.View) ([]byte, error) {
	first, err := save(ctx, view)
	if err != nil || !repeatable(view) {
		return first, err
	}
	second, err := save(ctx, view)
	if err == nil && !bytes.Equal(first, second) {
		err = errors.New("the view is Repeatable, but has saved other bytes the second time")
	}
	return first, err
}

// checkSavedBytes looks for snapshots that depend on chance, on the process or on the clock. Every comparison
// before it has looked for those that depend on the history.
func (c *checker) checkSavedBytes(ctx context.Context) error {
	if !c.canonical {
		return nil
	}
	largest := c.largestSample()
	err := c.runs(ctx, func(m *instance) error { return c.advance(ctx, m, slices.Repeat([]int{largest}, repeatedSaves)...) })
	if err != nil {
		return blame(err, ErrNotCanonical, "one state was saved many times")
	}
	return c.inNewDir(func(dir string) error {
		j := job{Dir: dir, SaveTo: filepath.Join(c.root, "snapshot"), Steps: append(transactions(largest), step{saveCall, largest})}
		if _, err := c.runChild(ctx, j); err != nil {
			return err
		}
		saved, err := os.ReadFile(j.SaveTo)
		if err != nil {
			return err
		}
		err = difference("the snapshot", string(saved), string(c.unbroken[largest].snapshot))
		return blame(err, ErrNotCanonical, "another process applied the same commands, at least a second later")
	})
}
