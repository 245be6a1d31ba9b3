package pebble

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// After a crash, an invalid chunk in the newest log is either a torn write, which was never reported
// durable, or damage to durable data. Pebble decides by the synced offset in the headers of later
// chunks. Its writer leaves full blocks out of that offset, so after large batches damage to most of
// the log would pass for a torn write. This file looks for further proof.
//
// A log consists of blocks, and a block of chunks and a tail of zeros too short for a header.
// A header holds a checksum (4 bytes), the payload's length (2), a type (1), the log's number (4)
// and the synced offset (8). The constant format pins this layout.
const (
	logBlockBytes    = 32 << 10
	chunkHeaderBytes = 19
)

// chunk is a part of a log: a valid chunk, or bytes that should have been one.
type chunk struct {
	offset int64
	valid  bool
	synced int64 // if valid: at most the number of bytes that were synced when it was written
	blank  bool  // if invalid: checksum and length are zero, as in the trailer of a closed log
	legacy bool  // the type is one of a header without a log number, which no writer of logs uses
}

// readChunk parses the start of b, which is the rest of a block. It returns the distance to the next
// chunk, or len(b) if that is unknown.
func readChunk(b []byte, log uint64) (c chunk, size int) {
	c.blank = isZero(b[:min(len(b), 6)])
	c.legacy = len(b) > 6 && b[6] >= 1 && b[6] <= 4
	if len(b) < chunkHeaderBytes || binary.LittleEndian.Uint32(b[7:]) != uint32(log) {
		return c, len(b)
	}
	size = chunkHeaderBytes + int(binary.LittleEndian.Uint16(b[4:]))
	if size > len(b) {
		return c, len(b)
	}
	sum := crc32.Checksum(b[6:size], crc32.MakeTable(crc32.Castagnoli))
	c.valid = binary.LittleEndian.Uint32(b) == (sum>>15|sum<<17)+0xa282ead8
	c.synced = int64(binary.LittleEndian.Uint64(b[11:]))
	return c, size
}

func isZero(b []byte) bool { return len(bytes.TrimLeft(b, "\x00")) == 0 }

// scanLog calls visit for the chunks of a log, until visit returns false.
func scanLog(disk vfs.FS, dir string, log uint64, visit func(chunk) bool) error {
	f, err := disk.Open(disk.PathJoin(dir, logName(log)))
	if err != nil {
		return err
	}
	defer f.Close()
	block := make([]byte, logBlockBytes)
	for start := int64(0); ; start += logBlockBytes {
		n, err := io.ReadFull(f, block)
		if err == io.EOF {
			return nil
		}
		if err != nil && err != io.ErrUnexpectedEOF {
			return err
		}
		for at := 0; at < n; {
			if logBlockBytes-at < chunkHeaderBytes && isZero(block[at:n]) {
				break
			}
			c, size := readChunk(block[at:n], log)
			if c.offset = start + int64(at); !visit(c) {
				return nil
			}
			at += size
		}
	}
}

// checkClosedLog returns an error unless a log's valid chunks reach up to its trailer. Pebble does
// not require one, and takes any chunk with the next log's number for one, which a flipped bit can make.
func checkClosedLog(disk vfs.FS, dir string, log uint64) error {
	last := chunk{valid: true}
	err := scanLog(disk, dir, log, func(c chunk) bool { last = c; return c.valid })
	switch {
	case err != nil:
		return err
	case last.valid:
		return fmt.Errorf("write-ahead log %s is truncated: it was closed, but has no trailer", logName(log))
	case !last.blank:
		return damagedLog(log, last.offset)
	}
	return nil
}

// checkNewestLog returns an error if later chunks prove that the first invalid chunk had been synced.
//
// One proof is a synced offset beyond the chunk. The other is that the synced offset rises twice after
// it. The first rise may publish an earlier sync late. The second is from a sync that began after that,
// and covers all that was written before the first, because the writer waits for each sync.
func checkNewestLog(disk vfs.FS, dir string, log uint64) (stale staleTail, err error) {
	end, synced, values := int64(-1), int64(-1), 0
	proven := func() bool { return synced > end || values > 2 }
	err = scanLog(disk, dir, log, func(c chunk) bool {
		switch {
		case !c.valid && end < 0:
			if end = c.offset; c.legacy {
				stale = staleTail{disk.PathJoin(dir, logName(log)), end}
			}
		case c.valid && end >= 0 && c.synced > synced:
			synced, values = c.synced, values+1
		}
		return !proven()
	})
	if err == nil && proven() {
		err = damagedLog(log, end)
	}
	return stale, err
}

func damagedLog(log uint64, offset int64) error {
	return fmt.Errorf("write-ahead log %s is damaged at offset %d, in data that was reported durable", logName(log), offset)
}
