package servicetest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/service/internal/child"
	"github.com/synodkit/synod/service/internal/session"
)

// The number of kills at random moments in each Commit, Sync and restore.
const (
	randomKills         = 1
	randomKillsUntraced = 24
)

// transactions returns steps that apply so many commands. Each transaction is twice as long as the one before.
// Every second one and the last are synced.
func transactions(commands int) (steps []step) {
	applied := 0
	for number := 1; applied < commands; number++ {
		for range min(applied+1, commands-applied, session.CommandsMax) {
			applied++
			steps = append(steps, step{applyCall, applied})
		}
		steps = append(steps, step{commitCall, applied})
		if number%2 == 0 || applied == commands {
			steps = append(steps, step{syncCall, applied})
		}
	}
	return steps
}

// killer kills children and examines what they leave.
type killer struct {
	*checker
	untraced bool
	kills    int
}

func (c *checker) checkKills(ctx context.Context) error {
	k := &killer{checker: c}
	defer func() { c.t.Logf("killed %d processes", k.kills) }()
	steps := transactions(len(c.commands))
	for i := range steps {
		if err := k.killInLast(ctx, steps[:i+1]); err != nil {
			return err
		}
	}
	if err := k.killInRestore(ctx); err != nil {
		return err
	}
	return k.killAtWrites(ctx, job{})
}

// killInLast kills children in and after the last of the steps.
func (k *killer) killInLast(ctx context.Context, steps []step) error {
	j := job{Steps: steps}
	last := j.lastStep()
	switch {
	case last.Call == applyCall && slices.Contains(k.samples, last.At):
		return k.killAtWrites(ctx, j)
	case last.Call == applyCall || !k.durable:
		return nil
	case last.Call == commitCall: // a Sync brings out early effects that the database has only buffered
		early := job{Steps: slices.Clone(steps), Kill: killPoint{Delay: blockedAfter}}
		early.Steps[len(steps)-1].Call = earlySyncCall
		if _, err := k.kill(ctx, early); err != nil {
			return err
		}
	}
	if err := k.killAtWrites(ctx, j); err != nil {
		return err
	}
	return k.killAtRandom(ctx, j)
}

// killInRestore interrupts a member that catches up.
func (k *killer) killInRestore(ctx context.Context) error {
	target := k.largestSample()
	j := job{Steps: append(transactions(target/2), step{restoreCall, target}), Snapshot: k.unbroken[target].snapshot}
	size := len(j.Snapshot)
	for _, unread := range []int{size / 2, size / 8, 1, 0} {
		j.Kill = killPoint{Read: size - unread}
		if _, err := k.kill(ctx, j); err != nil {
			return err
		}
	}
	if err := k.killAtWrites(ctx, j); err != nil {
		return err
	}
	return k.killAtRandom(ctx, j)
}

// killAtWrites kills a child before each write of the last step, and one after that step.
func (k *killer) killAtWrites(ctx context.Context, j job) error {
	for write := 1; !k.untraced; write += 1 + write/samplesMax {
		j.Kill = killPoint{Write: write}
		finished, err := k.kill(ctx, j)
		if errors.Is(err, child.ErrNoTracing) {
			k.t.Logf("only random kills can find a Commit that is not atomic: %v", err)
			k.untraced = true
		} else if err != nil || finished {
			return err
		}
	}
	j.Kill = killPoint{}
	_, err := k.kill(ctx, j)
	return err
}

// killAtRandom measures the last step, and kills children within that time.
func (k *killer) killAtRandom(ctx context.Context, j job) error {
	j.Kill = killPoint{}
	var took time.Duration
	err := k.runs(ctx, func(m *instance) error {
		for _, s := range j.Steps {
			began := env.Now(ctx)
			if err := j.perform(ctx, m, s); err != nil {
				return err
			}
			took = env.Since(ctx, began)
		}
		return nil
	})
	kills := randomKills
	if k.untraced {
		kills = randomKillsUntraced
	}
	for i := 0; i < kills && err == nil; i++ {
		j.Kill.Delay = 1 + time.Duration(env.Rand(ctx).Float64()*float64(took))
		_, err = k.kill(ctx, j)
	}
	return err
}

// kill runs one child and examines its directory. It reports whether the child has finished its last step.
func (k *killer) kill(ctx context.Context, j job) (finished bool, err error) {
	err = k.inNewDir(func(dir string) (err error) {
		j.Dir = dir
		if finished, err = k.runChild(ctx, j); err != nil {
			return err
		}
		k.kills++
		return k.examine(ctx, j, finished)
	})
	return finished, err
}

// examine does what a replica does after a crash.
func (k *killer) examine(ctx context.Context, j job, finished bool) error {
	last := j.lastStep()
	if last.Call == restoreCall && !finished {
		// The next attempt may bring another snapshot. The earliest state shows the rows that stay of this one.
		first := k.samples[0]
		err := k.with(ctx, disk{dir: j.Dir, restoreInterrupted: true}, func(m *instance) error {
			return k.restoreAndFinish(ctx, m, first, k.unbroken[first].snapshot)
		})
		return blame(err, ErrInterruptedRestore, fmt.Sprint(j.describe(finished), " to restore the snapshot at command ", first))
	}
	synced := 0
	for i, s := range j.Steps {
		returned := finished || i < len(j.Steps)-1
		if returned && (s.Call == syncCall || s.Call == restoreCall) {
			synced = s.At
		}
	}
	fault := ErrRestart
	switch last.Call {
	case applyCall, earlySyncCall:
		fault = ErrEarlyEffects
	case commitCall, syncCall:
		fault = ErrSplitCommit
	}
	err := k.with(ctx, disk{dir: j.Dir}, func(m *instance) error { return k.resume(ctx, m, synced) })
	return blame(err, fault, j.describe(finished))
}
