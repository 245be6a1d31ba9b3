package host

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/internal/snapshot"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

const (
	streamKeys   = "/streamed/"
	epochTipKeys = "/epoch/" // height; the tips at which members changed, for a Persistent application

	streamsKept = 2 // so that members agree on one while some of them still write the next

	// Transfers keep older snapshots and the decisions after them, but only within these limits.
	streamsMax     = 4
	streamAgeLimit = 100_000 // heights beyond Config.Keep

	stalledRepeats = 2 // of the facts, after which the chain may be waiting for a member that lags
)

// errSnapshotFetched restarts a runner, which then begins from the fetched snapshot.
var errSnapshotFetched = errors.New("a snapshot has been fetched")

// streams is the snapshots of a Family whose application is a Snapshotter, during one Run.
type streams struct {
	*factDriver
	app      Snapshotter
	store    *snapshot.Store
	saving   *stm.Var[*openedView]
	prunable *stm.Var[uint64] // no snapshot needs the decisions up to this height
	fetched  *stm.Var[*fetchedStream]
	waiting  *stm.Var[string]         // for Status.Waiting
	offer    *stm.Var[*snapshotOffer] // the last that was signed
	saveTime *stm.Var[time.Duration]  // of the last snapshot
	askedAt  *stm.Var[uint64]         // the height at which a member last needed a snapshot

	failed snapshot.Name // a transfer that has stopped advancing; belongs to the task that fetches

	// These belong to the host's task.
	before  tip    // the previous tip
	planned uint64 // the last height that was considered
	stride  uint64 // heights between snapshots

	intervalBegan time.Time // when the last multiple of Config.SnapshotEvery was applied
}

type openedView struct {
	SnapshotView
	height uint64
	meta   []byte
}

// streamMeta is the Meta of a snapshot. It is the same on all correct members.
type streamMeta struct {
	_           struct{} `cbor:",toarray"`
	Tip, Before []byte
	Bodies      []byte // see bodiesDigest
}

func bodiesDigest(d *decision) []byte {
	var hashes []byte
	for _, b := range d.bodies {
		hashes = append(hashes, b.hash[:]...)
	}
	digest := chain.HashOf(hashes)
	return digest[:]
}

func decodeStreamMeta(raw []byte) (meta streamMeta, at tip, err error) {
	if err = chain.Unmarshal(raw, &meta); err == nil {
		at, err = decodeTip(meta.Tip)
	}
	return meta, at, err
}

func (d *factDriver) run(ctx context.Context) error {
	app, ok := d.config.App.(Snapshotter)
	if !ok {
		return d.runFromStore(ctx, nil)
	}
	stored, err := snapshot.Open(d.config.Store, d.name+streamKeys)
	if err != nil {
		return err
	}
	s := &streams{
		factDriver: d, app: app, store: stored, stride: uint64(d.config.SnapshotEvery),
		saving: stm.NewVar[*openedView](nil), prunable: stm.NewVar(uint64(0)), fetched: stm.NewVar[*fetchedStream](nil), waiting: stm.NewVar(""),
		offer: stm.NewVar[*snapshotOffer](nil), saveTime: stm.NewVar(time.Duration(0)), askedAt: stm.NewVar(uint64(0)),
	}
	if err := setVar(ctx, d.gossip.streams, s); err != nil {
		return err
	}
	defer func() { _ = setVar(env.WithoutCancel(ctx), d.gossip.streams, nil) }() // never waits, so it cannot fail
	for {
		err := registry.Run(ctx, func(ctx context.Context, scope *registry.Scope) error {
			scope.Go("save snapshots", s.save)
			return d.runFromStore(ctx, s)
		})
		s.closeView(ctx)
		if !errors.Is(err, errSnapshotFetched) || ctx.Err() != nil {
			return err
		}
	}
}

// interrupt returns errSnapshotFetched once a snapshot waits and the application is idle.
func (s *streams) interrupt(tx *stm.Tx, idle bool) error {
	if s != nil && idle && s.fetched.Get(tx) != nil {
		return errSnapshotFetched
	}
	return nil
}

// planStream opens a view at the heights at which the other members do. If the last one is still
// being saved, it doubles the interval, which keeps the heights aligned.
func (h *runner) planStream(ctx context.Context) error {
	s, at := h.streams, h.tip
	if h.history.snapshotAt = s.prunable.Load(ctx); !h.app.free() {
		return nil
	}
	if at.height <= s.planned {
		return h.planRescue(ctx)
	}
	s.planned = at.height
	if _, persistent := s.app.(Persistent); persistent {
		if err := h.storeEpochTip(ctx); err != nil {
			return err
		}
	}
	s.shortenStride(ctx, at.height)
	if at.height%s.stride != 0 || !h.canOpenStream() {
		return nil
	}
	if s.saving.Load(ctx) != nil {
		s.stride *= 2
		return nil
	}
	return h.openStream()
}

// planRescue opens a view at the tip if the chain has stalled while a member asks for a snapshot.
// The quorum may depend on that member, and the others may have no snapshot in common, since each
// skips heights while it saves. In a stall they all have the same tip.
func (h *runner) planRescue(ctx context.Context) error {
	if h.repeats < stalledRepeats || h.entered.Idle || !h.canOpenStream() {
		return nil
	}
	s, height := h.streams, h.tip.height
	needed, err := stm.Query(ctx, func(tx *stm.Tx) bool {
		latest, _ := s.store.Latest(tx)
		return s.askedAt.Get(tx) == height && latest.Index < height && s.saving.Get(tx) == nil
	})
	if !needed {
		return err
	}
	return h.openStream()
}

// canOpenStream reports whether the application has the tip's state, and the tip before is known.
func (h *runner) canOpenStream() bool {
	before := h.streams.before
	return before.height+1 == h.tip.height && before.set() != nil && h.tip.height >= h.resumed
}

func (h *runner) openStream() error {
	s, at := h.streams, h.tip
	after, err1 := at.bytes()
	before, err2 := s.before.bytes()
	meta, err3 := chain.Marshal(streamMeta{Tip: after, Before: before, Bodies: bodiesDigest(h.history.find(at.height))})
	h.app.start("the application to open a snapshot", func(ctx context.Context) (jobResult, error) {
		view, err := openView(ctx, s.app)
		if err == nil {
			err = setVar(env.WithoutCancel(ctx), s.saving, &openedView{view, at.height, meta})
		}
		return func(context.Context) error { return nil }, err
	})
	return errors.Join(err1, err2, err3)
}

// shortenStride halves the interval for as long as the last save would fit into it at the present
// pace. A replica that catches up outruns its saves. If it kept the long interval, it would seldom
// have a snapshot in common with the others.
func (s *streams) shortenStride(ctx context.Context, height uint64) {
	every, now := uint64(s.config.SnapshotEvery), env.Now(ctx)
	if height%every != 0 {
		return
	}
	interval := now.Sub(s.intervalBegan)
	if s.intervalBegan = now; s.saving.Load(ctx) != nil {
		return
	}
	for s.stride > every && s.saveTime.Load(ctx)/time.Duration(s.stride/2/every) < interval {
		s.stride /= 2
	}
}

// storeEpochTip stores the tip if it begins an epoch.
func (h *runner) storeEpochTip(ctx context.Context) error {
	if h.tip.start != h.tip.height+1 {
		return nil
	}
	raw, err := h.tip.bytes()
	if err == nil {
		b := new(store.Batch)
		b.Put(h.keys.key(epochTipKeys, h.tip.height), raw)
		_, err = h.config.Store.Apply(ctx, b, store.Queued)
	}
	return err
}

// epochTip returns the last tip from at up to a height that began an epoch, or else at.
func (h *runner) epochTip(at tip, height uint64) (tip, error) {
	for e, err := range h.config.Store.Scan(h.keys.key(epochTipKeys, at.height), h.keys.key(epochTipKeys, height+1)) {
		if err == nil {
			at, err = decodeTip(e.Value)
		}
		if err != nil {
			return at, err
		}
	}
	return at, nil
}

// save writes the opened views in the background.
func (s *streams) save(ctx context.Context) error {
	for {
		v, err := stm.Query(ctx, func(tx *stm.Tx) *openedView {
			tx.Check(s.saving.Get(tx) != nil)
			return s.saving.Get(tx)
		})
		if err != nil {
			return err
		}
		began := env.Now(ctx)
		stored, err := s.store.Write(ctx, v.height, v.meta, func(w io.Writer) error { return v.Save(ctx, w) })
		if err != nil {
			return fmt.Errorf("%s: saving the snapshot of height %d: %w", s.name, v.height, err)
		}
		stored.Release(ctx)
		if err := setVar(ctx, s.saveTime, env.Now(ctx).Sub(began)); err != nil {
			return err
		}
		s.closeView(ctx)
		if err := s.prune(ctx, v.height); err != nil {
			return err
		}
	}
}

func (s *streams) closeView(ctx context.Context) {
	ctx = env.WithoutCancel(ctx)
	if v := s.saving.Load(ctx); v != nil {
		v.Release()
		_ = setVar(ctx, s.saving, nil) // never waits, so it cannot fail
	}
}

// prune deletes old snapshots after one of this height has been saved. One that planRescue has taken
// between the usual heights displaces none at those heights, since other members may have only these.
func (s *streams) prune(ctx context.Context, height uint64) error {
	all, err := stm.Query(ctx, s.store.List)
	if err != nil {
		return err
	}
	floor, every := height, uint64(s.config.SnapshotEvery)
	if all = slices.DeleteFunc(all, func(n snapshot.Name) bool { return n.Index > height || n.Index%every != 0 }); len(all) > 0 {
		floor = all[max(len(all)-streamsKept, 0)].Index
	}
	keep := func(m snapshot.Manifest) bool { return m.Index >= height || m.Index >= floor && m.Index%every == 0 }
	if err := s.store.Prune(ctx, keep); err != nil {
		return err
	}
	if all, err = stm.Query(ctx, s.store.List); len(all) == 0 {
		return err
	}
	keys, floor := keyspace(s.name), min(floor, all[0].Index)
	return errors.Join(setVar(ctx, s.prunable, floor-1), deleteKeys(ctx, s.config.Store, keys.key(epochTipKeys), keys.key(epochTipKeys, floor)))
}

// lastSnapshot returns the tip of the newest snapshot of either form, or first, and a function that
// gives the application that state.
func (h *runner) lastSnapshot(ctx context.Context, first tip) (tip, func() error, error) {
	at, whole, err := h.loadAppState(first)
	restoreWhole, s := func() error { return h.config.App.Restore(ctx, whole) }, h.streams
	if err != nil || s == nil {
		return at, restoreWhole, err
	}
	stored, err := stm.Query(ctx, func(tx *stm.Tx) *snapshot.Snapshot { return s.store.Pin(tx, at.height+1, h.tip.height) })
	if stored == nil {
		return at, restoreWhole, err
	}
	defer stored.Release(ctx) // nothing prunes a complete snapshot before the next one is saved
	_, at, err = decodeStreamMeta(stored.Meta)
	h.history.snapshotAt, s.planned = at.height, at.height
	return at, func() error {
		return stored.Read(ctx, func(r io.Reader) error { return s.app.RestoreSnapshot(ctx, stored.Index, r) })
	}, err
}

// installFetched makes a fetched snapshot the stored tip, if it is still ahead.
func (h *runner) installFetched(ctx context.Context) error {
	if h.streams == nil {
		return nil
	}
	if f := h.streams.fetched.Load(ctx); f != nil && f.at.height > h.tip.height {
		if err := h.jumpTo(ctx, f.at, f.decision, new(store.Batch)); err != nil {
			return err
		}
	}
	return setVar(ctx, h.streams.fetched, nil)
}
