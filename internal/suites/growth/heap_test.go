//go:build wide

package growth

import (
	"context"
	"encoding/binary"
	"iter"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/store"
)

// heapMeter measures the live heap of simulated replicas. Their stores keep long values in its file, so
// that only what a replica holds counts. It takes a sample whenever they have moved another 2 MiB.
type heapMeter struct {
	file        *os.File
	end         int64
	moved       int
	empty, peak int // KiB
}

func newHeapMeter(t *testing.T) *heapMeter {
	file, err := os.Create(filepath.Join(t.TempDir(), "values"))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, file.Close()) })
	return &heapMeter{file: file, empty: liveKiB()}
}

func liveKiB() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // for what was in a sync.Pool
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc >> 10)
}

// during returns the highest sample of a job, above the heap from before the first replica.
func (m *heapMeter) during(job func()) (kib int) {
	m.peak = 0
	job()
	return max(m.peak, liveKiB()) - m.empty
}

func (m *heapMeter) count(bytes int) {
	m.moved += bytes
	if m.moved >= 2<<20 {
		m.moved = 0
		m.peak = max(m.peak, liveKiB())
	}
}

// The first byte of a value in a meteredStore.
const (
	inMemory byte = iota
	inFile        // its offset and length follow
)

func (m *heapMeter) put(value []byte) ([]byte, error) {
	if len(value) < 256 {
		return append([]byte{inMemory}, value...), nil
	}
	reference := binary.BigEndian.AppendUint64([]byte{inFile}, uint64(m.end))
	_, err := m.file.Write(value)
	m.end += int64(len(value))
	m.count(len(value))
	return binary.BigEndian.AppendUint32(reference, uint32(len(value))), err
}

func (m *heapMeter) get(stored []byte, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	if stored[0] == inMemory {
		return stored[1:], nil
	}
	value := make([]byte, binary.BigEndian.Uint32(stored[9:]))
	_, err = m.file.ReadAt(value, int64(binary.BigEndian.Uint64(stored[1:])))
	m.count(len(value))
	return value, err
}

type meteredStore struct {
	store.Store
	meter *heapMeter
}

func (s meteredStore) Get(key []byte) ([]byte, error) { return s.meter.get(s.Store.Get(key)) }

func (s meteredStore) Scan(from, to []byte) iter.Seq2[store.Entry, error] {
	return func(yield func(store.Entry, error) bool) {
		for e, err := range s.Store.Scan(from, to) {
			e.Value, err = s.meter.get(e.Value, err)
			if !yield(e, err) || err != nil {
				return
			}
		}
	}
}

func (s meteredStore) Apply(ctx context.Context, b *store.Batch, d store.Durability) (*store.Ticket, error) {
	if err := b.Freeze(); err != nil {
		return nil, err
	}
	light := new(store.Batch)
	for op := range b.Ops() {
		if op.Delete {
			light.Delete(op.Key)
			continue
		}
		stored, err := s.meter.put(op.Value)
		if err != nil {
			return nil, err
		}
		light.Put(op.Key, stored)
	}
	return s.Store.Apply(ctx, light, d)
}
