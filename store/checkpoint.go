package store

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// Errors of reading a checkpoint. A failure of the reader itself matches neither.
var (
	ErrCheckpointFormat  = errors.New("store: not a checkpoint that this version can read")
	ErrCheckpointCorrupt = errors.New("store: corrupt checkpoint")
)

// A checkpoint is this line, the entries in key order, an entry with an empty key, and the SHA-256
// of all that. An entry is the lengths of key and value (32 bits each, big-endian), then both.
const checkpointHeader = "synod checkpoint 1\n"

// Summary counts the contents of a store or a checkpoint.
type Summary struct {
	Entries int64 `json:"entries"`
	Bytes   int64 `json:"bytes"` // of keys and values
}

func (s *Summary) add(e Entry) {
	s.Entries++
	s.Bytes += int64(len(e.Key) + len(e.Value))
}

// WriteCheckpoint writes a consistent snapshot of st to w, one entry at a time. The store stays in
// use meanwhile, and a failure of w does not affect it. The snapshot includes every batch that was
// [Visible] before the call. The format does not depend on the storage engine.
func WriteCheckpoint(ctx context.Context, w io.Writer, st Store) (Summary, error) {
	var sum Summary
	if err := CheckRestored(st); err != nil && !errors.Is(err, ErrRestored) {
		return sum, err
	}
	hash := sha256.New()
	out := bufio.NewWriterSize(io.MultiWriter(w, hash), 64<<10)
	_, _ = out.WriteString(checkpointHeader) // a bufio.Writer repeats its first error
	for e, err := range st.Scan(nil, nil) {
		if err == nil {
			err = context.Cause(ctx)
		}
		if err == nil && string(e.Key) != restoredKey {
			sum.add(e)
			err = writeEntry(out, e)
		}
		if err != nil {
			return sum, fmt.Errorf("store: writing a checkpoint: %w", err)
		}
	}
	_ = writeEntry(out, Entry{})
	err := out.Flush()
	if err == nil {
		_, err = w.Write(hash.Sum(nil))
	}
	if err != nil {
		return sum, fmt.Errorf("store: writing a checkpoint: %w", err)
	}
	return sum, nil
}

func writeEntry(out *bufio.Writer, e Entry) error {
	head := binary.BigEndian.AppendUint32(out.AvailableBuffer(), uint32(len(e.Key)))
	head = binary.BigEndian.AppendUint32(head, uint32(len(e.Value)))
	_, _ = out.Write(append(head, e.Key...))
	_, err := out.Write(e.Value)
	return err
}

// VerifyCheckpoint reads r to its end and returns an error unless it is one whole, undamaged
// checkpoint. The checksum detects accidents; it does not prove who wrote the checkpoint.
func VerifyCheckpoint(ctx context.Context, r io.Reader) (Summary, error) {
	return readCheckpoint(ctx, r, func(Entry) error { return nil })
}

// readCheckpoint calls visit for each entry, which is valid only during the call. The checksum is
// compared after the last one.
func readCheckpoint(ctx context.Context, r io.Reader, visit func(Entry) error) (Summary, error) {
	var sum Summary
	hash := sha256.New()
	in := &entryReader{r: io.TeeReader(bufio.NewReaderSize(r, 64<<10), hash)}
	header, err := in.read(len(checkpointHeader))
	if !strings.HasPrefix(checkpointHeader, string(header)) {
		return sum, fmt.Errorf("%w: it does not begin with %q", ErrCheckpointFormat, checkpointHeader)
	}
	for err == nil {
		var e Entry
		if e, err = in.next(); err != nil {
			break
		}
		if len(e.Key) == 0 {
			return sum, in.finish(hash.Sum(nil))
		}
		sum.add(e)
		if err = context.Cause(ctx); err == nil {
			err = visit(e)
		}
	}
	return sum, err
}

// entryReader reads the parts of a checkpoint into one reused buffer.
type entryReader struct {
	r      io.Reader
	buf    []byte
	offset int64
}

func (in *entryReader) read(n int) ([]byte, error) {
	in.buf = slices.Grow(in.buf[:0], n)[:n]
	n, err := io.ReadFull(in.r, in.buf)
	in.offset += int64(n)
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		err = fmt.Errorf("%w: truncated after %d bytes", ErrCheckpointCorrupt, in.offset)
	}
	return in.buf[:n], err
}

func (in *entryReader) next() (Entry, error) {
	head, err := in.read(8)
	if err != nil {
		return Entry{}, err
	}
	key, value := binary.BigEndian.Uint32(head), binary.BigEndian.Uint32(head[4:])
	const entryBytesMax = BatchBytesMax - opBytes + PrefixBytesMax
	if key > storedKeyBytesMax || value > entryBytesMax-key {
		return Entry{}, fmt.Errorf("%w: key of %d bytes and value of %d at offset %d, limits are %d and %d together",
			ErrCheckpointCorrupt, key, value, in.offset, storedKeyBytesMax, entryBytesMax)
	}
	body, err := in.read(int(key + value))
	if err != nil {
		return Entry{}, err
	}
	return Entry{Key: body[:key], Value: body[key:]}, nil
}

// finish checks that the checksum, and nothing else, follows.
func (in *entryReader) finish(want []byte) error {
	got, err := in.read(len(want))
	if err != nil {
		return err
	}
	if !bytes.Equal(got, want) {
		return fmt.Errorf("%w: checksum is %x, contents give %x", ErrCheckpointCorrupt, got, want)
	}
	switch _, err := io.ReadFull(in.r, got[:1]); err {
	case io.EOF:
		return nil
	case nil:
		return fmt.Errorf("%w: data follows its end at offset %d", ErrCheckpointCorrupt, in.offset)
	default:
		return err
	}
}
