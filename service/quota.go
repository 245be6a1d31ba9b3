package service

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/service/internal/session"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
)

// Reclaimer is a [Machine] that knows which of its commands free space, such as deletions. Those are
// still accepted while others fail with [ErrNoSpace].
type Reclaimer[C any] interface {
	// Reclaims must depend only on the command. It runs concurrently with the other methods.
	Reclaims(command C) bool
}

// disk is a store, or a Durable machine, that knows its free space.
type disk interface {
	DiskSpace() (free, total uint64, err error)
}

// compacter is a store like pebble. For a while it holds copies of what is written, in its write-ahead logs
// and during compactions, and it frees deleted values late.
type compacter interface {
	Reclaim(context.Context) error
}

func compacts(d disk) bool {
	keys, _ := d.(keyspace)
	_, ok := keys.store.(compacter)
	return ok
}

// roomOn returns the room on a disk to which pending bytes will be written. reserve is Config.DiskReserve.
func roomOn(d disk, free, total, pending, reserve int64) room {
	usual, copies := min(total/10, defaultReserveMax), int64(0)
	if compacts(d) {
		usual, copies = max(usual, min(total/3, compacterBytes)), min(3*pending, compacterBytes) // a log, a compaction, and commands not yet in tables
	}
	if reserve > 0 { // the operator's choice counts
		copies = min(copies, reserve)
	}
	reserve = min(cmp.Or(reserve, usual), unlimitedRoom)
	// Commands may overshoot a little, which must not prevent the snapshot.
	return room{bytes: free - pending - max(reserve, copies), reserve: reserve, free: free, fitsSnapshot: free-pending >= copies-copies/8}
}

const (
	defaultReserveMax = 512 << 20
	compacterBytes    = 256 << 20 // the working room of a compacter

	// writeFactor is how often a command may be stored: in the log, in the state, and for a diskPin.
	writeFactor = 3

	unlimitedRoom int64 = 1 << 60
)

// room is a measurement of a member's fullest disk.
type room struct {
	bytes   int64 // above the reserve; negative within it
	applied int64 // this member's work.bytes at that time
	at      time.Time

	// These are known only of this member.
	reserve, free int64
	fitsSnapshot  bool // or flush, if that may use the reserve
}

// lasts reports whether there is certainly room left once work.bytes has reached a number.
func (r room) lasts(applied int64) bool { return r.bytes >= writeFactor*(applied-r.applied) }

// quota refuses commands before a disk is full, and frees what the replica can do without.
type quota struct {
	group    *group
	reclaims func(command []byte) bool
	own      *stm.Var[room]
	others   *stm.Var[persist.Trie[ID, room]] // of those that have answered their last ping
	guard
}

func newQuota(g *group) quota {
	return quota{g, func([]byte) bool { return false }, stm.NewVar(room{}), stm.NewVar(persist.Trie[ID, room]{}), newGuard()}
}

func (q quota) low(tx *stm.Tx) bool { return q.own.Get(tx).bytes < 0 }

// measure returns this member's room. What the next snapshot or flush will write counts as used.
func (q quota) measure(ctx context.Context) room {
	a, reserve := q.group.applier, q.group.config.DiskReserve
	w := a.meter.work.Load(ctx)
	least, above, step := room{bytes: unlimitedRoom, fitsSnapshot: true}, unlimitedRoom, unlimitedRoom
	consider := func(d disk, snapshot, flush int64) {
		if free, total, ok := spaceOf(d); ok && reserve >= 0 {
			r, floor := roomOn(d, free, total, snapshot+flush, reserve), q.floor(total)
			if r.fitsSnapshot = r.fitsSnapshot && (snapshot == 0 || free-snapshot >= floor); r.bytes < least.bytes {
				least = r
			}
			if q.pruning.Load(ctx) {
				floor /= 2
			}
			above, step = min(above, free-flush-floor), min(step, floor) // other programs may write too
		}
	}
	if log := (keyspace{store: q.group.config.Node.Store()}); a.durable == nil {
		consider(log, w.snapshotBytes(), 0)
	} else {
		consider(log, 0, 0)
	}
	if m := a.state.disk; m != nil {
		s := m.state.Load(ctx)
		consider(m.store, 0, int64(s.committedBytes+s.flushingBytes))
	} else if d, ok := a.durable.(disk); ok {
		consider(d, 0, 0)
	}
	least.applied, least.at = w.bytes, env.Now(ctx)
	q.unmeasured.Store(min(above, step) / writeFactor)
	return peek(ctx, func(tx *stm.Tx) room {
		own, waiting := least, q.waiting.Get(tx)
		own.bytes -= waiting // so that the member frees what it can
		q.own.Set(tx, own)
		if paused := q.paused.Get(tx); paused != (above < 0 || waiting > 0) {
			q.paused.Set(tx, !paused)
		}
		return own
	})
}

// spaceOf reports false if a disk does not tell. A store reports its own failure.
func spaceOf(d disk) (free, total int64, ok bool) {
	f, t, err := d.DiskSpace()
	return int64(min(f, uint64(unlimitedRoom))), int64(min(t, uint64(unlimitedRoom))), err == nil && t > 0
}

// current is measure, unless a recent measurement leaves room for so many more bytes.
func (q quota) current(ctx context.Context, more int64) room {
	last, applied := q.own.Load(ctx), q.group.applier.meter.work.Load(ctx).bytes
	if last.lasts(applied+more) && env.Now(ctx).Sub(last.at) < q.group.config.Timeout {
		return last
	}
	return q.measure(ctx)
}

// note records the result of a ping.
func (q quota) note(ctx context.Context, peer ID, bytes int64, err error) {
	measured := room{bytes: bytes, applied: q.group.applier.meter.work.Load(ctx).bytes}
	update(ctx, func(tx *stm.Tx) {
		if err != nil {
			q.others.Set(tx, q.others.Get(tx).Delete(peer))
		} else {
			q.others.Set(tx, q.others.Get(tx).Set(peer, measured))
		}
	})
}

// short returns the other voters whose room may not last, if a correct one is among them.
func (q quota) short(tx *stm.Tx, lasts func(room) bool) (ids []ID) {
	for id, r := range q.others.Get(tx).All() {
		if !lasts(r) && hasMember(votersOf(q.group.orderer.members(tx)), id) {
			ids = append(ids, id)
		}
	}
	if len(ids) == 0 || q.group.config.DiskReserve < 0 || len(ids) < q.group.witnesses(len(votersOf(q.group.orderer.members(tx)))) {
		return nil
	}
	return ids
}

const noSpaceRemedy = "delete data, enlarge the disk, or lower Config.DiskReserve"

// refusal returns why commands are refused, or nil.
func (q quota) refusal(tx *stm.Tx) error {
	if own := q.own.Get(tx); own.bytes < 0 {
		return fmt.Errorf("%w: %s has less than its reserve of %d bytes left; %s", ErrNoSpace, q.group.self, own.reserve, noSpaceRemedy)
	}
	if full := q.short(tx, func(r room) bool { return r.bytes >= 0 }); full != nil {
		return fmt.Errorf("%w: %v have less than their reserve left; %s", ErrNoSpace, full, noSpaceRemedy)
	}
	return nil
}

// admit returns ErrNoSpace if a batch must not be ordered. shared says that all voters get it.
func (q quota) admit(ctx context.Context, batch session.Batch, shared bool) error {
	g := q.group
	pending, applied := g.throttle.backlog.Load(ctx).bytes+storedBytes(batch.Commands), g.applier.meter.work.Load(ctx).bytes
	own := q.current(ctx, pending)
	doubtful := peek(ctx, func(tx *stm.Tx) []ID { return q.short(tx, func(r room) bool { return r.lasts(applied) }) })
	if doubtful == nil && own.lasts(applied+pending) {
		return nil
	}
	if peek(ctx, q.refusal) == nil {
		gather(ctx, doubtful, nil, func(ctx context.Context, id ID) (struct{}, bool) {
			_, _ = g.ping(ctx, id, g.config.Timeout) // it calls note
			return struct{}{}, false
		})
	}
	err := peek(ctx, q.refusal)
	if left := own.bytes + own.reserve/2; err == nil && 2*pending > left {
		err = fmt.Errorf("%w: %s has room for %d bytes of commands, and %d are waiting; %s", ErrNoSpace, g.self, left/2, pending, noSpaceRemedy)
	}
	switch grows := func(command []byte) bool { return !q.reclaims(command) }; {
	case err == nil:
		return nil
	case !slices.ContainsFunc(batch.Commands, grows):
		if own.bytes < -own.reserve/4 { // deletions take room in the log too, so they must not outrun reclaim
			return marked(env.Sleep(ctx, g.config.Timeout), ErrUnavailable)
		}
		return nil
	case shared: // another voter may have room
		return marked(err, ErrUncertain)
	case slices.ContainsFunc(batch.Commands, q.reclaims):
		return marked(err, ErrTooLarge) // clients of every release then split the batch
	}
	return err
}
