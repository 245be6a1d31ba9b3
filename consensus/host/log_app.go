package host

import (
	"bytes"
	"context"
	"fmt"

	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/internal/logcore"
	"github.com/synodkit/synod/consensus/internal/loop"
	"github.com/synodkit/synod/consensus/internal/roster"
	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// The first byte of a proposal's data. The values are stored.
const (
	commandEntry byte = iota
	rosterEntry
)

// logPosition is the host's own state after an entry. It is stored, and is a snapshot's Meta.
type logPosition struct {
	Index, Term uint64
	CommitTerm  uint64        // see replog.Install
	LastCommand uint64        // a state machine with this index has the state at Index
	Roster      roster.Roster // zero while a joining member applies entries from before the first change
}

func (p logPosition) install() replog.Install {
	return replog.Install{Index: p.Index, Term: p.Term, CommitTerm: p.CommitTerm, Config: p.Roster.Config}
}

// logApp applies a log's entries to the state machine and the roster.
type logApp struct {
	log       *logDriver
	machine   StateMachine
	durable   DurableMachine // nil if the machine is none
	resume    uint64         // the index that a DurableMachine had at the start
	snapshots *snapshot.Keeper
	backups   *snapshot.Store
	roster    *stm.Var[roster.Roster] // position.Roster, for other tasks

	// These belong to the task that applies.
	position logPosition
	volume   logVolume
}

// logVolume counts the entries that were applied since the start.
type logVolume struct{ entries, bytes uint64 }

// openApp finds the position from which the replica continues. It changes nothing.
func (l *logDriver) openApp(ctx context.Context) (_ *logApp, err error) {
	a := &logApp{log: l, machine: l.config.Log.Machine, roster: stm.NewVar(roster.Roster{})}
	if err := store.CheckRestored(l.config.Store); err != nil {
		return nil, err
	}
	if a.durable, _ = a.machine.(DurableMachine); a.durable != nil {
		if a.resume, err = a.durable.AppliedIndex(ctx); err != nil {
			return nil, fmt.Errorf("consensus: the state machine's index: %w", err)
		}
	}
	if a.snapshots, err = snapshot.OpenKeeper(l.config.Store, l.key(logSnapshotKeys), streamedApp{a.machine}); err != nil {
		return nil, err
	}
	if a.backups, err = snapshot.Open(l.config.Store, l.key(logBackupKeys)); err != nil {
		return nil, err
	}
	if a.position, err = loadLogRecord[logPosition](l, logPositionKey); err != nil {
		return nil, err
	}
	latest, err := stm.Query(ctx, func(tx *stm.Tx) snapshot.Manifest { m, _ := a.snapshots.Latest(tx); return m })
	if latest.Index >= max(a.position.Index, 1) {
		a.position, err = decodeLogRecord[logPosition](l, latest.Meta)
	}
	return a, err
}

// start brings the state machine to the position that openApp has found.
func (a *logApp) start(ctx context.Context, first roster.Roster) error {
	if err := a.backups.Clear(ctx); err != nil {
		return err
	}
	at := a.position
	if at.Index == 0 {
		return a.setRoster(ctx, first)
	}
	stored, err := stm.Query(ctx, func(tx *stm.Tx) *snapshot.Snapshot { return a.snapshots.Pin(tx, at.Index, at.Index) })
	if err != nil {
		return err
	}
	if stored != nil {
		defer stored.Release(ctx)
	}
	return a.restore(ctx, at, stored)
}

// restore continues from a position. stored may be nil if the state machine has that state.
func (a *logApp) restore(ctx context.Context, at logPosition, stored *snapshot.Snapshot) error {
	if a.resume < at.LastCommand {
		if stored == nil {
			return fmt.Errorf("%w: the state machine is at entry %d, but it had synced entry %d", replog.ErrDataLost, a.resume, at.LastCommand)
		}
		if err := a.snapshots.Restore(ctx, stored); err != nil {
			return err
		}
	}
	at.CommitTerm = max(at.CommitTerm, a.position.CommitTerm)
	a.position = at
	a.log.core.Restored(at.Index)
	if err := loop.Set(ctx, a.log.shots.compacted, compaction{at.Index, a.volume}); err != nil {
		return err
	}
	return a.setRoster(ctx, at.Roster)
}

func (a *logApp) setRoster(ctx context.Context, r roster.Roster) error {
	a.position.Roster = r
	a.emit(ctx, Event{Kind: EventEpoch})
	return stm.Do(ctx, func(tx *stm.Tx) error {
		a.roster.Set(tx, r)
		a.log.deferFrame(tx, deferredFrame{Frame: roster.Frame{Body: r}, from: a.log.config.Self, bytes: 1})
		return nil
	})
}

// Apply implements logcore.App.
func (a *logApp) Apply(ctx context.Context, index uint64, e replog.Entry) (any, error) {
	p, version := &a.position, a.position.Roster.Version
	a.volume = logVolume{a.volume.entries + 1, a.volume.bytes + logcore.EntryOverhead + uint64(len(e.Data))}
	switch err := p.advance(a.log, index, e); {
	case err != nil:
		return nil, err
	case p.Roster.Version != version:
		return nil, a.setRoster(ctx, p.Roster)
	case p.LastCommand != index || index <= a.resume:
		return nil, nil
	}
	result, err := a.machine.Apply(ctx, index, bytes.Clone(e.Data[1:]))
	if err != nil {
		return nil, fmt.Errorf("consensus: applying entry %d: %w", index, err)
	}
	a.emit(ctx, Event{Kind: EventDecided})
	return result, nil
}

// advance moves the position past the next committed entry.
func (p *logPosition) advance(l *logDriver, index uint64, e replog.Entry) (err error) {
	p.Index, p.Term, p.CommitTerm = index, e.Term, max(p.CommitTerm, e.Term)
	r := p.Roster
	switch {
	case e.Config != nil && r.Version > 0:
		r.Config = *e.Config
	case e.Config != nil || e.ID == 0:
		return nil
	case len(e.Data) == 0 || e.Data[0] > rosterEntry:
		return fmt.Errorf("consensus: entry %d is of an unknown kind", index)
	case e.Data[0] == rosterEntry:
		r, err = decodeLogRecord[roster.Roster](l, e.Data[1:])
	default:
		p.LastCommand = index
		return nil
	}
	if err == nil {
		r = r.At(index)
		err = r.Check(l.protocol.numbers)
	}
	if err != nil {
		return fmt.Errorf("consensus: entry %d: %w", index, err)
	}
	p.Roster = r
	return nil
}

// Applied wakes the snapshot task when a compaction is due.
func (a *logApp) Applied(ctx context.Context, _ uint64) error {
	return stm.Do(ctx, func(tx *stm.Tx) error {
		if a.compactionDue(tx, a.volume) {
			a.log.shots.volume.Set(tx, a.volume)
		}
		return nil
	})
}

// Handle implements logcore.App.
func (a *logApp) Handle(ctx context.Context, message any) error {
	m, ok := message.(replog.Leadership)
	if !ok {
		return fmt.Errorf("%w: the rules of %s sent the host a %T, which package replog does not define", ErrConfig, a.log.protocol.name, message)
	}
	event := Event{Kind: EventRound}
	if m.Known {
		a.position.CommitTerm = max(a.position.CommitTerm, m.Term)
		event.Member = a.log.peers.identity.Load(ctx).Roster.ID(m.Leader)
	}
	event.Round = m.Term
	a.emit(ctx, event)
	return nil
}

func (a *logApp) emit(ctx context.Context, e Event) {
	if events := a.log.config.Events; events.On() {
		e.Epoch, e.Height, e.Round = logEpoch(a.position.Roster), a.position.Index, max(e.Round, a.position.Term)
		events.Emit(ctx, e)
	}
}

// call runs f on the task that applies, and returns only when f has ended or will never run. An
// error of f stops the replica.
func (a *logApp) call(ctx context.Context, f func(context.Context) error) error {
	request, err := stm.Query(ctx, func(tx *stm.Tx) *logcore.Request { return a.log.core.Call(tx, f) })
	if err != nil {
		return err
	}
	return a.log.core.Await(ctx, request)
}
