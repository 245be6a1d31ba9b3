package service

import (
	"bytes"
	"context"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/service/internal/audit"
	"github.com/synodkit/synod/service/internal/codec"
	"github.com/synodkit/synod/service/internal/session"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/sync/gate"
)

// Keys of the records that a Durable machine stores.
const (
	positionRecord = "p"
	sessionRecords = "s"
)

// applier is the replicated state: the user's machine, the client sessions, the active level and the
// agreed time. Once the replica runs, it is used only within exclusive.
type applier struct {
	state     machineState
	durable   Durable // nil if the machine is not
	run       runFunc
	supported level
	auditor   *audit.Auditor
	meter     meter
	lock      *gate.Semaphore
	guardCopy copyGuard                                                          // nil outside a replica
	claim     func(ctx context.Context, bytes int64) (release func(), err error) // likewise; see quota.claimForMachine

	// These are for other tasks.
	clock       *stm.Var[uint64] // sessions.Clock
	active      *stm.Var[level]
	activatedAt *stm.Var[uint64] // the index of the last activation that followed a command
	deferred    *stm.Var[error]  // why the last snapshot was not saved

	used     bool // a Durable machine had records at the start
	sessions *session.Table
	level    level
	now      uint64     // the agreed time
	before   uint64     // now, at the last commit
	index    uint64     // of the last log entry or height
	extra    []byte     // replicated state of the orderer
	changes  []store.Op // of the records, since the last commit
}

func newApplier(ctx context.Context, state machineState, supported level, run runFunc) *applier {
	a := &applier{
		state: state, run: run, supported: supported, auditor: audit.New(), lock: gate.NewSemaphore(1), meter: meter{work: stm.NewVar(work{})},
		clock: stm.NewVar(uint64(0)), active: stm.NewVar(level{}), activatedAt: stm.NewVar(uint64(0)), deferred: stm.NewVar[error](nil),
	}
	a.durable, _ = state.machine.(Durable)
	a.resume(ctx, position{level: level{format: plainFormat}}, nil)
	return a
}

func (a *applier) exclusive(ctx context.Context, f func(context.Context) error) error {
	return a.lock.With(ctx, 1, f)
}

func (a *applier) position() position {
	return position{a.level, a.index, a.sessions.Clock, a.sessions.Evicted, a.extra, a.now}
}

func (a *applier) resume(ctx context.Context, p position, records []*session.Record) {
	a.level, a.index, a.extra, a.now, a.before = p.level, p.index, p.extra, p.now, p.now
	a.sessions = session.NewTable(p.clock, p.evicted, records)
	a.sessions.Changed = a.noteSession
	update(ctx, func(tx *stm.Tx) {
		a.clock.Set(tx, p.clock)
		a.active.Set(tx, p.level)
	})
}

func (a *applier) noteSession(id chain.Hash, r *session.Record) {
	if a.durable == nil {
		return
	}
	op := store.Op{Key: append([]byte(sessionRecords), id[:]...), Delete: r == nil}
	if r != nil {
		op.Value = r.Encode()
	}
	a.changes = append(a.changes, op)
}

// load reads the records of a Durable machine.
func (a *applier) load(ctx context.Context) error {
	if a.durable == nil {
		return nil
	}
	stored := a.position().encode()
	var records []*session.Record
	for e, err := range a.durable.Records(ctx) {
		if err != nil {
			return err
		}
		if a.used = true; string(e.Key) == positionRecord {
			stored = bytes.Clone(e.Value)
			continue
		}
		record, err := session.DecodeRecord(e.Value)
		if err != nil {
			return err
		}
		records = append(records, record)
	}
	p, err := decodePosition(stored, a.supported)
	if err != nil {
		return err
	}
	if a.resume(ctx, p, records); !p.level.sparse() {
		return nil
	}
	return a.state.normalize(ctx, (*codec.Schema).Normalize)
}

// activate raises the level at an entry or a height. It fails if this member does not support it.
func (a *applier) activate(ctx context.Context, index uint64, target level) error {
	if a.level.covers(target) {
		return nil
	}
	if err := a.supported.require(target); err != nil {
		return err
	}
	adjust := (*codec.Schema).Normalize
	if a.sessions.Clock > 0 { // some members may have restored their state, and others not
		adjust = (*codec.Schema).Inherit
		set(ctx, a.activatedAt, index)
	}
	if !a.level.sparse() {
		if err := a.state.normalize(ctx, adjust); err != nil {
			return err
		}
	}
	a.level = level{max(a.level.format, target.format), max(a.level.version, target.version)}
	set(ctx, a.active, a.level)
	return nil
}

func (a *applier) applyContext(ctx context.Context) context.Context {
	return ApplyContext(ctx, a.level.version, time.Unix(0, int64(a.now)))
}

// applyBatch returns the encoded session.Outcome. From format 2 on the commands are sparse, so the digest
// that a key records stays the same when their type gains a field.
func (a *applier) applyBatch(ctx context.Context, b session.Batch, run runFunc) ([]byte, error) {
	if a.level.sparse() {
		if ctx = a.applyContext(ctx); b.Keyed && !a.sessions.Repeats(b) {
			b.Sequence = shortDigest(b.Commands[0])
		}
	}
	if a.claim != nil {
		release, err := a.claim(ctx, storedBytes(b.Commands))
		if err != nil {
			return nil, err
		}
		defer release()
	}
	began, before := env.Now(ctx), a.sessions.Clock
	outcome, err := a.sessions.Apply(b, func(clock uint64, command []byte) ([]byte, error) { return run(ctx, clock, command, a.level) })
	a.meter.record(ctx, began, b.Commands, before, a.sessions.Clock, err)
	return outcome, err
}

// commit ends a log entry or a height.
func (a *applier) commit(ctx context.Context, index uint64) error {
	a.index = index
	set(ctx, a.clock, a.sessions.Clock)
	if a.durable != nil {
		if err := a.commitRecords(ctx, store.Op{Key: []byte(positionRecord), Value: a.position().encode()}); err != nil {
			return err
		}
	}
	if period := uint64(a.auditor.Period.Load(ctx)); a.now/period != a.before/period {
		a.startAudit(ctx)
	}
	a.before = a.now
	return nil
}

func (a *applier) commitRecords(ctx context.Context, position store.Op) error {
	changes := append(a.changes, position)
	a.changes = nil
	return a.durable.Commit(ctx, changes)
}
