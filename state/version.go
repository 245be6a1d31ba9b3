package state

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/store"
)

// A version has the lowest format that describes its pages. So v0.10.0, which reads only format 1,
// refuses a store exactly while that store has a page that it could not read.
const (
	formatByCount = 1 // every layout is zero
	storedFormat  = 2
)

type status uint8

const (
	live    status = iota
	staged         // whole, but only a step of an import
	partial        // being written or deleted; at most one version at a time
)

// version is the stored record of a tree.
type version struct {
	seq    uint64 // grows with every version
	status status
	at     chain.Tip
	root   *node
}

func (db *DB) versionKey(seq uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte(db.cfg.Prefix+"v"), seq)
}

// versionPrefix begins the keys of all versions, whose numbers stay below 2^56. It stands for the whole DB in
// a claim, since Config.Prefix itself may begin the prefix of another DB without harm.
func (db *DB) versionPrefix() string { return db.cfg.Prefix + "v\x00" }

func (v version) format() uint64 {
	if v.root.id().layout == (layout{}) {
		return formatByCount
	}
	return storedFormat
}

func (v version) encode(s status) []byte {
	var b []byte
	for _, n := range []uint64{v.format(), v.seq, uint64(s), uint64(v.at.BlockNo), uint64(v.at.Point.Slot)} {
		b = cbor.AppendUint(b, n)
	}
	b = appendNode(cbor.AppendBytes(b, v.at.Point.Hash[:]), v.root)
	return cbor.AppendUint(b, uint64(crc32.ChecksumIEEE(b)))
}

func decodeVersion(raw []byte) (v version, err error) {
	r := cbor.NewReader("version", raw)
	if format := r.Uint(math.MaxUint64); r.Err() == nil && format > storedFormat {
		return v, fmt.Errorf("stored format is %d, this build reads up to %d", format, storedFormat)
	}
	v.seq, v.status = r.Uint(math.MaxUint64), status(r.Uint(uint64(partial)))
	cbor.SetUint(&r, &v.at.BlockNo)
	cbor.SetUint(&r, &v.at.Point.Slot)
	r.Fixed(v.at.Point.Hash[:])
	v.root = readNode(&r, position{})
	if r.Err() != nil || string(v.encode(v.status)) != string(raw) {
		return v, fmt.Errorf("%w: the version does not match its checksum", ErrCorrupt)
	}
	return v, nil
}

// repair loads the versions and deletes the unfinished ones.
func (db *DB) repair(ctx context.Context) error {
	var versions []version
	for e, err := range db.store.Scan(db.versionKey(0), db.versionKey(math.MaxUint64)) {
		var v version
		if err == nil {
			v, err = decodeVersion(e.Value)
		}
		if err != nil {
			return &StorageError{fmt.Sprintf("reading version %q", e.Key), err}
		}
		versions, db.lastSeq = append(versions, v), max(db.lastSeq, v.seq)
	}
	db.locked(func() { db.versions = versions })
	// The partial version goes first: its deletion must resume between the same neighbours.
	err := db.dropAll(ctx, store.Visible, func(v version) bool { return v.status == partial })
	if err == nil {
		err = db.abandonImport(ctx)
	}
	db.clean = err == nil
	return err
}

func (db *DB) locked(f func()) {
	db.mu.Lock()
	defer db.mu.Unlock()
	f()
}
