package machine_test

import (
	"context"
	"testing"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p/machine"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/store"
)

// journal is a store that only notes its batches. Those that hold something fail with err, and empty ones with syncErr.
type journal struct {
	store.Store
	note         func(size int, d store.Durability)
	err, syncErr error
}

func (j journal) Apply(_ context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	j.note(b.Len(), d)
	if b.Len() == 0 {
		return store.DoneTicket(j.syncErr), b.Err()
	}
	return store.DoneTicket(j.err), nil
}

func batchOf(key string) *store.Batch {
	b := new(store.Batch)
	b.Put([]byte(key), nil)
	return b
}

func TestStoreIsSyncedFirstAndEachPartOfAnOutputMayBeAbsent(t *testing.T) {
	withRig(t, func(r *rig) {
		var events []string
		then := func(context.Context) error {
			events = append(events, "then")
			return nil
		}
		r.config.Store = journal{note: func(size int, d store.Durability) {
			r.Equal(store.Durable, d)
			events = append(events, []string{"sync", "write"}[size])
		}}
		r.outputs = []machine.Output{{Writes: batchOf("k")}, {Writes: new(store.Batch), Then: then}, {Writes: batchOf("k"), Then: then}}
		r.start()
		r.sleep(time.Millisecond)
		r.Equal([]string{"sync", "write", "then", "write", "then"}, events, "before any input")
	})
}

func TestFailedOutputEndsRunAndItsLaterPartsNeverHappen(t *testing.T) {
	never := func(context.Context) error {
		t.Error("Then has run")
		return nil
	}
	toStranger := []machine.Message{{To: "stranger"}} // sending it would be reported
	failing := journal{note: func(int, store.Durability) {}, err: errBroke}
	for _, c := range []struct {
		want  string
		store store.Store
		out   machine.Output
	}{
		{"machine: write: broke", failing, machine.Output{Writes: batchOf("k"), Messages: toStranger, Then: never}},
		{"machine: write: broke", journal{note: failing.note, syncErr: errBroke}, machine.Output{Then: never}},
		{"key of 0 bytes", failing, machine.Output{Writes: batchOf(""), Messages: toStranger, Then: never}},
		{"Config.Store is nil", nil, machine.Output{Writes: batchOf("k"), Messages: toStranger, Then: never}},
		{"MessageBytesMax is 4194304", nil, machine.Output{Messages: []machine.Message{{To: "b", Body: make([]byte, 4<<20+1)}}, Then: never}},
		{"broke", nil, machine.Output{Then: func(context.Context) error { return errBroke }}},
	} {
		withRig(t, func(r *rig) {
			r.config.Store = c.store
			r.outputs = []machine.Output{c.out, {Then: never}}
			r.start()
			r.ErrorContains(r.end(), c.want)
			r.Empty(r.dropped)
		})
	}
	withRig(t, func(r *rig) {
		r.err = errBroke
		r.start()
		r.ErrorIs(r.end(), errBroke)
		for range 1025 { // more than may wait
			r.Equal(machine.ErrStopped, r.runner.Do(r.ctx, func() error { return nil }))
		}
		r.ErrorContains(r.runner.Run(r.ctx), "called twice")
	})
}

func TestMachineThatNeverRunsOutOfOutputsCanBeStopped(t *testing.T) {
	withRig(t, func(r *rig) {
		outputs := 0
		cancel := func(context.Context) error {
			outputs++
			r.task.Cancel(nil)
			return nil
		}
		r.start()
		r.sleep(time.Millisecond)
		r.outputs = []machine.Output{{Then: cancel}, {Then: cancel}}
		r.sleep(time.Second)
		r.Equal(1, outputs)
	})
}

func TestTicksKeepTheirRhythmAndAreNotMadeUpFor(t *testing.T) {
	withRig(t, func(r *rig) {
		began := env.Now(r.ctx)
		var ticks []int64
		r.ticked = func() { ticks = append(ticks, env.Since(r.ctx, began).Milliseconds()) }
		r.start()
		r.sleep(230 * time.Millisecond)
		r.NoError(r.runner.Do(r.ctx, func() error { return env.Sleep(r.ctx, 400*time.Millisecond) }))
		r.sleep(200 * time.Millisecond)
		r.Equal([]int64{100, 200, 630, 700, 800}, ticks)
	})
}

func TestDoNeverRunsItsFunctionAfterItHasReturned(t *testing.T) {
	withRig(t, func(r *rig) {
		r.start()
		r.Equal(errBroke, r.runner.Do(r.ctx, func() error { return errBroke }))
		short, cancel := env.WithTimeout(r.ctx, time.Second)
		defer cancel()
		finished := false
		err := r.runner.Do(short, func() error {
			r.outputs = []machine.Output{{Then: func(ctx context.Context) error { return env.Sleep(ctx, time.Hour) }}}
			r.sleep(2 * time.Second)
			finished = true
			return nil
		})
		r.ErrorIs(err, context.DeadlineExceeded)
		r.True(finished)
	})
}

func TestDoReturnsIfItsFunctionPanics(t *testing.T) {
	withRig(t, func(r *rig) {
		r.ErrorAs(registry.Run(r.ctx, func(_ context.Context, s *registry.Scope) error {
			r.scope = s
			r.start()
			r.Equal(machine.ErrStopped, r.runner.Do(r.ctx, func() error { panic(errBroke) }))
			return nil
		}), new(*registry.PanicError))
	})
}

func TestCallsOfOneStepGetTheirOwnResults(t *testing.T) {
	withRig(t, func(r *rig) {
		r.outputs = []machine.Output{{Then: func(ctx context.Context) error { return env.Sleep(ctx, time.Second) }}}
		r.start()
		for _, result := range []error{nil, errBroke, nil} {
			r.scope.Go("call", func(ctx context.Context) error {
				r.Equal(result, r.runner.Do(ctx, func() error { return result }))
				return nil
			})
		}
		r.sleep(2 * time.Second)
	})
}

// The message to itself makes the next step fail, perhaps before the caller of Do has woken.
func TestDoReportsItsOutcomeEvenIfTheRunnerStopsRightAfterwards(t *testing.T) {
	for seed := range uint64(30) {
		withSeededRig(t, seed, func(r *rig) {
			r.config.Dropped = func(context.Context, machine.Dropped) { r.err = errBroke }
			r.start()
			r.send("a", []byte("bad"))
			r.ErrorIs(r.end(), errBroke)
		}, sim.SlowTasks(0.1, 10*time.Millisecond))
	}
}

func TestNewNamesWhatIsWrong(t *testing.T) {
	withRig(t, func(r *rig) {
		for _, c := range []struct {
			want  string
			spoil func(*machine.Config)
		}{
			{"needs Name", func(c *machine.Config) { c.Name = "" }},
			{"needs Name", func(c *machine.Config) { c.Network = nil }},
			{"needs Name", func(c *machine.Config) { c.Peers = nil }},
			{"Tick is -1ns", func(c *machine.Config) { c.Tick = -1 }},
			{"MessageBytesMax is -1", func(c *machine.Config) { c.MessageBytesMax = -1 }},
			{"MessageBytesMax is 268435457", func(c *machine.Config) { c.MessageBytesMax = 256<<20 + 1 }},
		} {
			config := r.config
			c.spoil(&config)
			_, err := machine.New(config, &r.scripted)
			r.ErrorContains(err, c.want)
		}
		r.config.MessageBytesMax = 256 << 20
		_, err := machine.New(r.config, nil)
		r.ErrorContains(err, "the Machine is nil")
	})
}
