package disk

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/store"
)

// chunkBytes is what a part of a stored state holds, but for the last.
const chunkBytes = 256 << 10

const manifestBytes = 8 + 8 + 32 + 8 + 32

// ErrSnapshot says that a stored snapshot is not what was written.
var ErrSnapshot = errors.New("not the snapshot that was written")

// Snapshot says that the encoded state after a block is stored whole. It is written after the parts: the store keeps a prefix of what is
// written, so a Snapshot that is there after a crash has all its parts.
type Snapshot struct {
	At    chain.Tip  // the block after which the state is
	Bytes uint64     // of the encoded state
	Sum   chain.Hash // over genesis, At and state
	Err   error      // why it cannot be used; of one that cannot be read At has its number alone
}

func (s Snapshot) encode() []byte {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, manifestBytes), uint64(s.At.BlockNo))
	b = binary.BigEndian.AppendUint64(b, uint64(s.At.Point.Slot))
	b = append(b, s.At.Point.Hash[:]...)
	b = binary.BigEndian.AppendUint64(b, s.Bytes)
	return append(b, s.Sum[:]...)
}

func decodeSnapshot(n chain.BlockNo, b []byte) (s Snapshot) {
	s.At.BlockNo = n
	if len(b) != manifestBytes || binary.BigEndian.Uint64(b) != uint64(n) {
		s.Err = ErrSnapshot
		return s
	}
	s.At.Point = chain.Point{Slot: chain.Slot(binary.BigEndian.Uint64(b[8:])), Hash: chain.Hash(b[16:48])}
	s.Bytes, s.Sum = binary.BigEndian.Uint64(b[48:]), chain.Hash(b[56:])
	return s
}

// sealing is a hash over all that a snapshot means: of which chain and block it is, then its parts.
func (d Chain) sealing(at chain.Tip) hash.Hash {
	h := sha256.New()
	h.Write([]byte("synod/chainsel/snapshot/1"))
	h.Write(d.Genesis[:])
	h.Write(Snapshot{At: at}.encode())
	return h
}

// ChunkKey is where a part of a state stands.
func (d Chain) ChunkKey(n chain.BlockNo, i uint32) []byte {
	return binary.BigEndian.AppendUint32(d.Key('s', n), i)
}

// StateWriter writes the encoded state after a block in parts.
type StateWriter struct {
	d     Chain
	s     Snapshot
	sum   hash.Hash
	room  []byte
	count uint32
	write func(*store.Batch) error
}

// StateWriter makes one whose parts go to write.
func (d Chain) StateWriter(at chain.Tip, write func(*store.Batch) error) *StateWriter {
	return &StateWriter{d: d, s: Snapshot{At: at}, sum: d.sealing(at), room: make([]byte, 0, chunkBytes), write: write}
}

// Write implements io.Writer. An error is write's, and ends the writing.
func (w *StateWriter) Write(p []byte) (int, error) {
	w.sum.Write(p)
	w.s.Bytes += uint64(len(p))
	// After an error, flush makes no more room, and the loop would never end.
	for rest := p; len(rest) > 0 && w.s.Err == nil; {
		n := min(len(rest), chunkBytes-len(w.room))
		w.room, rest = append(w.room, rest[:n]...), rest[n:]
		if len(w.room) == chunkBytes {
			w.flush()
		}
	}
	return len(p), w.s.Err
}

func (w *StateWriter) flush() {
	if w.s.Err != nil {
		return
	}
	b := new(store.Batch)
	b.Put(w.d.ChunkKey(w.s.At.BlockNo, w.count), w.room)
	w.count, w.room = w.count+1, w.room[:0]
	w.s.Err = w.write(b)
}

// Finish writes the last part. What it gives is still to be written, by [Chain.Keep] or [Chain.Begin]; its Err is the first error of write.
func (w *StateWriter) Finish() Snapshot {
	if len(w.room) > 0 {
		w.flush()
	}
	w.s.Sum = chain.Hash(w.sum.Sum(nil))
	return w.s
}

// Keep adds a snapshot to a batch.
func (d Chain) Keep(b *store.Batch, s Snapshot) { b.Put(d.Key('m', s.At.BlockNo), s.encode()) }

// Drop takes the snapshot with a number out. Its parts are for [Chain.Sweep].
func (d Chain) Drop(b *store.Batch, n chain.BlockNo) { b.Delete(d.Key('m', n)) }

// Begin is the batch that makes an empty store hold the chain whose oldest block is after, with the state after it.
func (d Chain) Begin(after chain.Block, s Snapshot) *store.Batch {
	b, n := new(store.Batch), after.Header.BlockNo()
	d.put(b, after)
	d.Keep(b, s)
	d.End(b, Ends{n, n, after.Header.Tip()})
	return b
}

// Snapshots are those stored, newest first.
func (d Chain) Snapshots() (all []Snapshot, err error) {
	for e, err := range d.Store.Scan(d.Key('m', 0), append([]byte(Prefix), 'm'+1)) {
		if err != nil {
			return nil, fmt.Errorf("chainsel: reading snapshots: %w", err)
		}
		if key := e.Key[len(Prefix)+1:]; len(key) == 8 {
			all = append(all, decodeSnapshot(chain.BlockNo(binary.BigEndian.Uint64(key)), e.Value))
		}
	}
	slices.Reverse(all)
	return all, nil
}

// State reads the encoded state of a snapshot. Only [Chain.Restore] checks that it is what was written.
func (d Chain) State(s Snapshot) io.Reader { return &stateReader{d: d, n: s.At.BlockNo, left: s.Bytes} }

// stateReader reads the parts of a state one after another.
type stateReader struct {
	d     Chain
	n     chain.BlockNo
	i     uint32
	left  uint64
	chunk []byte
}

// Skip advances by so many bytes, and reads at most one part from the store.
func (r *stateReader) Skip(bytes uint64) error {
	buffered := min(bytes, uint64(len(r.chunk)))
	r.chunk = r.chunk[buffered:]
	whole := min(bytes-buffered, r.left) / chunkBytes
	r.i += uint32(whole)
	r.left -= whole * chunkBytes
	_, err := io.CopyN(io.Discard, r, int64(bytes-buffered-whole*chunkBytes))
	return err
}

// Read implements io.Reader.
func (r *stateReader) Read(p []byte) (int, error) {
	if len(r.chunk) == 0 {
		if r.left == 0 {
			return 0, io.EOF
		}
		b, err := r.d.Store.Get(r.d.ChunkKey(r.n, r.i))
		if err != nil {
			return 0, fmt.Errorf("chunk %d: %w", r.i, err)
		}
		if uint64(len(b)) != min(r.left, chunkBytes) {
			return 0, ErrSnapshot
		}
		r.i, r.left, r.chunk = r.i+1, r.left-uint64(len(b)), b
	}
	n := copy(p, r.chunk)
	r.chunk = r.chunk[n:]
	return n, nil
}

// Restore has decode read a state and checks that all of it was read as it was written. What decode has made of it is of use only without an error.
func (d Chain) Restore(s Snapshot, after chain.Block, decode func(r io.Reader, after chain.Block) error) error {
	if s.Err != nil {
		return s.Err
	}
	if tip := after.Header.Tip(); tip != s.At {
		return fmt.Errorf("%w: it is of %v, the chain has %v there", ErrSnapshot, s.At, tip)
	}
	sum := d.sealing(s.At)
	r := io.TeeReader(d.State(s), sum)
	if err := decode(r, after); err != nil {
		return err
	}
	if _, err := io.Copy(io.Discard, r); err != nil {
		return err
	}
	if chain.Hash(sum.Sum(nil)) != s.Sum {
		return ErrSnapshot
	}
	return nil
}

// Sweep deletes parts without a Snapshot: of those that are not kept any more, or that a crash left unfinished.
func (d Chain) Sweep(ctx context.Context) error {
	kept, err := d.Snapshots()
	if err != nil {
		return err
	}
	end := append([]byte(Prefix), 's'+1)
	for from := d.Key('s', 0); ; {
		key, err := d.first(from, end)
		if err != nil || key == nil {
			return err
		}
		n := chain.BlockNo(binary.BigEndian.Uint64(append(key[len(Prefix)+1:len(key):len(key)], make([]byte, 8)...)))
		if slices.ContainsFunc(kept, func(s Snapshot) bool { return s.At.BlockNo == n }) {
			from = d.Key('s', n+1)
			continue
		}
		b := new(store.Batch)
		b.Delete(key)
		if _, err := d.Store.Apply(ctx, b, store.Queued); err != nil {
			return fmt.Errorf("chainsel: deleting an old snapshot: %w", err)
		}
		from = append(key, 0)
	}
}
