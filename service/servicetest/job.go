package servicetest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/service/internal/child"
)

// call is a method of the machine.
type call string

const (
	applyCall   call = "Apply"
	commitCall  call = "Commit"
	syncCall    call = "Sync"
	restoreCall call = "RestoreSnapshot"
	saveCall    call = "Save"

	// earlySyncCall is possible because a replica calls Sync concurrently.
	earlySyncCall call = "a Sync between Apply and Commit"
)

// step is a call, and the number of applied commands after it.
type step struct {
	Call call
	At   int
}

// job is the life of a child process. That dies in its last step, or in Open if there are no steps.
type job struct {
	Dir      string
	Commands [][]byte // the test may make others in the child
	Steps    []step
	Snapshot []byte // for restoreCall
	SaveTo   string // for saveCall
	Kill     killPoint
}

// killPoint is a moment within a step. At most one field is set. The zero value is the step's end.
type killPoint struct {
	Write int // just before this one, counting from 1
	Read  int // after so many bytes of the snapshot
	Delay time.Duration
}

func (j job) lastStep() step {
	if len(j.Steps) == 0 {
		return step{Call: "Open"}
	}
	return j.Steps[len(j.Steps)-1]
}

// describe returns the history of a child that has or has not finished its last step.
func (j job) describe(finished bool) string {
	var when string
	switch {
	case finished:
		when = "after"
	case j.Kill.Write > 0:
		when = fmt.Sprintf("before write %d of", j.Kill.Write)
	case j.Kill.Read > 0:
		when = fmt.Sprintf("after %d of %d bytes in", j.Kill.Read, len(j.Snapshot))
	default:
		when = fmt.Sprintf("%v into", j.Kill.Delay)
	}
	return fmt.Sprintf("the process was killed %s %s at command %d, and the machine was reopened", when, j.lastStep().Call, j.lastStep().At)
}

// runChild reports whether the child has finished its last step before it died.
func (c *checker) runChild(ctx context.Context, j job) (finished bool, err error) {
	j.Commands = c.commands
	raw, err := json.Marshal(j)
	if err != nil {
		return false, err
	}
	err = c.inNewDir(func(temp string) (err error) {
		file := filepath.Join(temp, "job.json")
		if err := os.WriteFile(file, raw, 0o600); err != nil {
			return err
		}
		finished, err = child.Run(ctx, child.Config{Test: c.t.Name(), Job: file, TempDir: temp, KillAtWrite: j.Kill.Write})
		return err
	})
	return finished, err
}

// runJob is the child's side. It returns only if it has failed.
func runJob(ctx context.Context, s subject, file string) error {
	raw, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var j job
	if err := json.Unmarshal(raw, &j); err != nil {
		return err
	}
	s.commands = j.Commands
	if len(j.Steps) == 0 {
		child.Begin()
	}
	return registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
		return s.with(ctx, disk{dir: j.Dir}, func(m *instance) error {
			for i, next := range j.Steps {
				if i == len(j.Steps)-1 {
					child.Begin()
					dieAfter(scope, j.Kill.Delay)
				}
				if err := j.perform(ctx, m, next); err != nil {
					return err
				}
			}
			child.Finish()
			return nil
		})
	})
}

func (j job) perform(ctx context.Context, m *instance, s step) error {
	switch s.Call {
	case applyCall:
		_, err := m.applyNext(ctx)
		return err
	case commitCall:
		return m.commit(ctx)
	case syncCall, earlySyncCall:
		return m.sync(ctx)
	case restoreCall:
		if j.Kill.Read > 0 {
			return m.restore(ctx, s.At, io.MultiReader(bytes.NewReader(j.Snapshot[:j.Kill.Read]), fatalReader{}))
		}
		return m.restore(ctx, s.At, bytes.NewReader(j.Snapshot))
	default:
		saved, err := m.snapshot(ctx)
		if err != nil {
			return err
		}
		return os.WriteFile(j.SaveTo, saved, 0o600)
	}
}

// dieAfter kills the process after a delay, unless that is 0. It spins through the last millisecond, since a
// whole Commit may be shorter than a timer's resolution.
func dieAfter(s *registry.Scope, delay time.Duration) {
	if delay == 0 {
		return
	}
	running := make(chan struct{})
	s.Go("kill", func(ctx context.Context) error {
		end := env.Now(ctx).Add(delay)
		close(running)
		if err := env.Sleep(ctx, delay-time.Millisecond); err != nil {
			return err
		}
		for env.Now(ctx).Before(end) {
			runtime.Gosched()
		}
		child.Die()
		return nil
	})
	<-running
}

// fatalReader kills the process that reads it.
type fatalReader struct{}

func (fatalReader) Read([]byte) (int, error) {
	child.Die()
	return 0, io.ErrUnexpectedEOF
}
