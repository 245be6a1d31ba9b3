package service

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"sync/atomic"

	"github.com/synodkit/synod/internal/keyclaim"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/service/internal/striped"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/stm/persist"
	"github.com/synodkit/synod/store"
	"github.com/synodkit/synod/sync/gate"
)

// Limits of a [DiskMap].
const (
	DiskKeyBytesMax   = 900
	DiskValueBytesMax = 16 << 20
)

// The first byte of a DiskMap's keys in its store.
const (
	dataSection    = 'd'
	journalSection = 'j' // a write that exceeds one batch
	journalDone    = 'm' // present while a complete journal is being applied
	recordSection  = 'r'
	undoSection    = 'u' // see diskPin
)

// errStoreRead marks a failed read of a DiskMap's store. Another member may be able to answer.
var errStoreRead = errors.New("service: the DiskMap's store cannot be read")

// DiskMap is an ordered map in a store, for a state that does not fit in memory. It is a
// [Snapshotter] and [Durable]. Only Machine.Apply may change it. A transaction sees it at one
// moment, and may wait for it to change. It serves one replica, once.
type DiskMap struct {
	store   keyspace
	state   *stm.Var[diskState]
	recent  *stm.Var[recentChanges]
	pins    *stm.Var[[]*diskPin] // oldest first
	writing *gate.Semaphore
	quota   atomic.Pointer[diskQuota] // of the replica that uses the map
}

// diskQuota is the methods of quota that a DiskMap calls.
type diskQuota struct {
	measure func(context.Context) room
	guarded func(store.Store) store.Store
}

// recentChanges is a diskState by key, so that a watch depends only on the keys that it gets. It is
// replaced after each flush.
type recentChanges struct {
	*striped.Map[string, []byte]
	version *diskVersion
}

// install sets a state that has another version, or fewer changes.
func (m *DiskMap) install(tx *stm.Tx, s diskState) {
	m.state.Set(tx, s)
	m.recent.Set(tx, recentChanges{striped.New(s.committed.All(), s.open.All()), s.version})
}

// diskLayer holds changes by stored key. A nil value is a deletion.
type diskLayer = persist.Sorted[string, []byte]

func newDiskLayer() diskLayer { return persist.NewSorted[string, []byte](strings.Compare) }

// diskState is a version of the store and the changes on top of it, newest first.
type diskState struct {
	open, committed, flushing     diskLayer
	committedBytes, flushingBytes int
	version                       *diskVersion
	gaps                          diskGaps
}

// diskVersion lets a reader undo what the store has received since the reader's state. Versions
// point only forwards, so those that no reader holds are garbage.
type diskVersion struct {
	next      atomic.Pointer[diskVersion] // set before the store changes
	overwrote diskLayer
	restoring bool // a snapshot replaces everything
}

func newDiskState(v *diskVersion) diskState {
	return diskState{newDiskLayer(), newDiskLayer(), newDiskLayer(), 0, 0, v, newDiskGaps()}
}

// OpenDiskMap opens the map of a name in a store, which may be [Node.Store]. A store of its own keeps
// the map's writes from delaying the log. The name has the form of Config.Group.
func OpenDiskMap(ctx context.Context, st store.Store, name string) (*DiskMap, error) {
	if err := checkName("the name of a DiskMap", name); err != nil {
		return nil, err
	}
	if err := process.CheckStore(st); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConfig, err)
	}
	// Opening finishes an interrupted write and deletes what readers need, so it would harm a replica that uses the map.
	keys, err := keyclaim.Take(ctx, st, "a DiskMap", diskMapKeys(st, name).prefix)
	if err != nil {
		return nil, fmt.Errorf("%w: %w, or open a map of another name", ErrConfig, err)
	}
	defer keys.Release()
	first := new(diskVersion)
	m := &DiskMap{
		store: diskMapKeys(st, name), state: stm.NewVar(newDiskState(first)).Label("service.DiskMap"),
		recent: stm.NewVar(recentChanges{striped.New[string, []byte](), first}).Label("service.DiskMap"),
		pins:   stm.NewVar[[]*diskPin](nil), writing: gate.NewSemaphore(1),
	}
	if err := cmp.Or(m.finishJournal(ctx), newBatchWriter(m.store).clear(ctx, undoSection)); err != nil {
		return nil, fromStore(err)
	}
	return m, nil
}

func diskMapKeys(st store.Store, name string) keyspace { return keyspace{st, "diskmap/" + name + "/"} }

func (m *DiskMap) diskKeys() keyspace { return m.store }

// current waits while a snapshot is being restored.
func (m *DiskMap) current(tx *stm.Tx) diskState {
	s := m.state.Get(tx)
	tx.Check(!s.version.restoring)
	return s
}

// layers returns what hides the store's contents, by priority. Call it after reading the store. It
// returns stm.ErrRetry if a restore has begun since.
func (s diskState) layers() ([]diskLayer, error) {
	return s.version.appendUndo([]diskLayer{s.open, s.committed, s.flushing})
}

func (v *diskVersion) appendUndo(layers []diskLayer) ([]diskLayer, error) {
	for v := v.next.Load(); v != nil; v = v.next.Load() {
		if v.restoring {
			return nil, stm.ErrRetry
		}
		layers = append(layers, v.overwrote)
	}
	return layers, nil
}

func findInLayers(key string, layers ...diskLayer) ([]byte, bool) {
	for _, layer := range layers {
		if value, ok := layer.Get(key); ok {
			return bytes.Clone(value), true
		}
	}
	return nil, false
}

// Get returns a copy of a key's value, which is nil only if there is none. An error is the store's.
// A watch that uses it sleeps through changes of other keys, until those are flushed to the store.
func (m *DiskMap) Get(tx *stm.Tx, key string) ([]byte, error) {
	recent, key := m.recent.Get(tx), string(dataSection)+key
	tx.Check(!recent.version.restoring)
	if value, ok := recent.Get(tx, key); ok {
		return bytes.Clone(value), nil
	}
	stored, err := m.stored(key)
	layers, outdated := recent.version.appendUndo(nil)
	tx.Check(outdated == nil)
	if value, ok := findInLayers(key, layers...); ok {
		return value, nil
	}
	return stored, err
}

func (m *DiskMap) stored(key string) ([]byte, error) {
	switch value, err := m.store.Get([]byte(key)); {
	case errors.Is(err, store.ErrNotFound):
		return nil, nil
	case err == nil && value == nil:
		return []byte{}, nil
	default:
		return value, marked(err, errStoreRead)
	}
}

// Set stores a copy of a value. The error of a key or value over its limit matches [ErrRejected],
// so Apply may return it.
func (m *DiskMap) Set(tx *stm.Tx, key string, value []byte) error {
	if len(key) > DiskKeyBytesMax || len(value) > DiskValueBytesMax {
		return Reject(fmt.Errorf("%w: a key of %d bytes with a value of %d, limits are %d and %d",
			ErrTooLarge, len(key), len(value), DiskKeyBytesMax, DiskValueBytesMax))
	}
	m.change(tx, key, append([]byte{}, value...))
	return nil
}

// Delete removes a key, if it is there.
func (m *DiskMap) Delete(tx *stm.Tx, key string) {
	if len(key) <= DiskKeyBytesMax {
		m.change(tx, key, nil)
	}
}

func (m *DiskMap) change(tx *stm.Tx, key string, value []byte) {
	s, key := m.current(tx), string(dataSection)+key
	if value != nil {
		s.gaps = s.gaps.fill(key)
	} else if next, err := m.keyAfter(s, key); err == nil { // a gap is only a short cut
		s.gaps = s.gaps.widen(key, next)
	}
	s.open = s.open.Set(key, value)
	m.state.Set(tx, s)
	m.recent.Get(tx).Set(tx, key, value)
}

// From yields copies of the entries from a key on, in order. Use it within the transaction. A pair
// with an error is the last. A watch that uses it runs after each change.
func (m *DiskMap) From(tx *stm.Tx, key string) iter.Seq2[store.Entry, error] {
	s := m.current(tx)
	return func(yield func(store.Entry, error) bool) {
		for e, err := range m.scanAroundGaps(s, string(dataSection)+key) {
			tx.Check(err != stm.ErrRetry)
			if !yield(e, err) {
				return
			}
		}
	}
}

// scanOnce yields the entries between two stored keys, as they are in a state. It clears
// s.version once the store's scan has begun, so that a long scan does not keep later versions alive.
func (m *DiskMap) scanOnce(s *diskState, start, end string) iter.Seq2[store.Entry, error] {
	return s.overlay(m.store.Scan([]byte(start), []byte(end)), start, end)
}

// overlay applies a state's changes to what a scan of the store yields.
func (s *diskState) overlay(entries iter.Seq2[store.Entry, error], start, end string) iter.Seq2[store.Entry, error] {
	return func(yield func(store.Entry, error) bool) {
		var layers []diskLayer
		var changed string // the next key in the layers, or end

		// advance yields the changes up to a stored key, and then its value unless that is hidden.
		advance := func(key string, stored []byte, err error) bool {
			if err == nil && layers == nil {
				layers, err = s.layers()
				changed, s.version = firstKey(layers, start, end), nil
			}
			if err != nil {
				yield(store.Entry{}, err)
				return false
			}
			hidden := key == end
			for ; changed <= key && changed != end; changed = firstKey(layers, changed+"\x00", end) {
				hidden = hidden || changed == key
				if value, _ := findInLayers(changed, layers...); value != nil && !yield(store.Entry{Key: []byte(changed[1:]), Value: value}, nil) {
					return false
				}
			}
			return hidden || yield(store.Entry{Key: []byte(key[1:]), Value: stored}, nil)
		}
		for e, err := range entries {
			if !advance(string(e.Key), e.Value, marked(err, errStoreRead)) {
				return
			}
		}
		advance(end, nil, nil)
	}
}

// firstKey returns the least key of any layer from start on, or end if that is less.
func firstKey(layers []diskLayer, start, end string) string {
	for _, layer := range layers {
		for key := range layer.From(start) {
			end = min(end, key)
			break
		}
	}
	return end
}
