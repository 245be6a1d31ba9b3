package pebble

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	cockroach "github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/atomicfs"

	"github.com/synodkit/synod/store"
)

// format is the on-disk format of every store. Pebble upgrades a directory irreversibly to the
// format it is given, so raising this is a decision of its own, never part of a dependency update.
const format = cockroach.FormatValueSeparation

// Verify checks a store that is not open: everything that [Open] checks, the checksum of every
// block of every table, and that every entry can be read. Like [View], it writes nothing, and it
// has the same errors.
func Verify(ctx context.Context, dir string, cfg Config) (sum store.Summary, err error) {
	return VerifyEach(ctx, dir, cfg, func(store.Entry) {})
}

// VerifyEach is like [Verify], and passes each entry to visit. An entry is valid only during the call.
func VerifyEach(ctx context.Context, dir string, cfg Config, visit func(store.Entry)) (sum store.Summary, err error) {
	err = withoutWriting(ctx, dir, cfg, func(db *database, p *cockroach.DB, o *cockroach.Options) (err error) {
		sum, err = guarded(func() (store.Summary, error) {
			if err := checkTables(ctx, p, o, db.dir); err != nil {
				return store.Summary{}, err
			}
			return countEntries(ctx, p, visit)
		})
		return err
	})
	if ctx.Err() != nil {
		return sum, context.Cause(ctx)
	}
	return sum, err
}

// deepCheck looks further at a store that is open for reading. Its error counts as corruption.
type deepCheck func(*database, *cockroach.DB, *cockroach.Options) error

// verify checks an existing store without writing. It reports ErrCorrupt only if the format is
// known and the operating system delivered everything that was read. more may be nil.
func (db *database) verify(cfg Config, lock *cockroach.Lock, marker string, more deepCheck) error {
	disk := &watchedFS{FS: cfg.fs}
	readOnly := newFuse(disk, db.dir, nil)
	readOnly.mode.Store(inspecting)
	readOnly.blow(errors.New("only inspected"))
	err := checkFormat(readOnly, db.dir)
	closed := marker != markerOpen
	if err == nil && closed {
		err = checkSeal(renamedLogs{disk}, db.dir, marker)
	}
	if err == nil { // also under a seal, which vouches for damage that was done before Close
		readOnly.stale, err = checkLogs(readOnly, db.dir, closed)
		db.fuse.stale = readOnly.stale
	}
	if err == nil {
		err = db.inspect(db.options(cfg, readOnly, lock), more)
	}
	if fault := disk.fault.Load(); fault != nil {
		return fmt.Errorf("pebble: open %s: %w", db.dir, *fault)
	}
	if err == nil || errors.Is(err, ErrVersion) {
		return err
	}
	return corrupt(db.dir, withStoredNames(cfg.fs, db.dir, err))
}

func checkFormat(disk vfs.FS, dir string) error {
	text, err := atomicfs.ReadMarker(disk, dir, "format-version")
	if err != nil {
		return err
	}
	version, err := strconv.ParseUint(text, 10, 64)
	switch {
	case err != nil:
		return errors.New("the file marker.format-version is missing")
	case version != uint64(format):
		return fmt.Errorf("%w: %s: pebble's format is %d, this program uses %d", ErrVersion, dir, version, format)
	}
	return nil
}

// inspect opens a store for reading and closes it. That replays the log, so whatever Open would
// trip over shows before a byte is written.
func (db *database) inspect(o *cockroach.Options, more deepCheck) (err error) {
	o.ReadOnly, o.ErrorIfNotExists = true, true
	p, err := openPebble(db.dir, o)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.Close()) }()
	if more == nil {
		return nil
	}
	return more(db, p, o)
}

// checkTables also covers the blocks that a scan skips, such as Bloom filters.
func checkTables(ctx context.Context, p *cockroach.DB, o *cockroach.Options, dir string) error {
	levels, err := p.SSTables()
	if err != nil {
		return err
	}
	o = o.Clone()
	o.EnsureDefaults()
	for _, tables := range levels {
		for _, table := range tables {
			name := table.BackingSSTNum.String() + ".sst"
			if err := errors.Join(checkTable(ctx, o, o.FS.PathJoin(dir, name)), ctx.Err()); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	return nil
}

func checkTable(ctx context.Context, o *cockroach.Options, path string) error {
	f, err := o.FS.Open(path)
	if err != nil {
		return err
	}
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return errors.Join(err, f.Close())
	}
	r, err := sstable.NewReader(ctx, readable, o.MakeReaderOptions())
	if err != nil {
		return errors.Join(err, readable.Close())
	}
	return errors.Join(r.ValidateBlockChecksums(), r.Close())
}

func countEntries(ctx context.Context, p *cockroach.DB, visit func(store.Entry)) (sum store.Summary, err error) {
	it, err := p.NewIter(nil)
	if err != nil {
		return sum, err
	}
	for ok := it.First(); ok && err == nil && ctx.Err() == nil; ok = it.Next() {
		var value []byte
		value, err = it.ValueAndErr()
		if err == nil {
			visit(store.Entry{Key: it.Key(), Value: value})
		}
		sum.Entries++
		sum.Bytes += int64(len(it.Key()) + len(value))
	}
	return sum, errors.Join(err, it.Close())
}
