package snapshot

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// magic begins an exported snapshot. The manifest's length, the manifest and the chunks follow.
const magic = "synod snapshot 1\n"

// Export writes the snapshot to w in the form that Import reads.
func (p *Snapshot) Export(ctx context.Context, w io.Writer) error {
	return p.export(w, func(n uint64) ([]byte, error) { return p.chunk(ctx, n) })
}

func (m Manifest) export(w io.Writer, chunk func(n uint64) ([]byte, error)) error {
	manifest := m.encode()
	head := binary.BigEndian.AppendUint32([]byte(magic), uint32(len(manifest)))
	if sized, ok := w.(interface{ SetBackupSize(bytes uint64) }); ok { // see host.BackupWriter
		sized.SetBackupSize(uint64(len(head)+len(manifest)) + m.Size + m.chunks()*crcBytes)
	}
	if _, err := w.Write(append(head, manifest...)); err != nil {
		return err
	}
	for n := range m.chunks() {
		sealed, err := chunk(n)
		if err != nil {
			return err
		}
		if _, err := w.Write(sealed); err != nil {
			return err
		}
	}
	return nil
}

// Import stores and verifies one exported snapshot, and reads nothing beyond it. accept may refuse
// the manifest before any data is read.
func (s *Store) Import(ctx context.Context, r io.Reader, accept func(Manifest) error) (*Snapshot, error) {
	head, err := readFull(r, len(magic)+4)
	if err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(head[len(magic):])
	if string(head[:len(magic)]) != magic || size > manifestHead+MetaBytesMax+crcBytes {
		return nil, fmt.Errorf("%w: %q is not the beginning of an exported snapshot", ErrDamaged, head)
	}
	sealed, err := readFull(r, int(size))
	if err != nil {
		return nil, err
	}
	m, err := decodeManifest(sealed)
	if err != nil {
		return nil, err
	}
	if err := accept(m); err != nil {
		return nil, err
	}
	a, err := s.create(ctx, record{Manifest: m})
	if err != nil {
		return nil, err
	}
	return a.finish(ctx, a.copyFrom(ctx, r))
}

func (a *appender) copyFrom(ctx context.Context, r io.Reader) error {
	for n := range a.chunks() {
		sealed, err := readFull(r, a.sealedBytes(n))
		if err != nil {
			return err
		}
		if err := a.checkChunk(n, sealed); err != nil {
			return err
		}
		if err := a.add(ctx, sealed); err != nil {
			return err
		}
	}
	return nil
}

func readFull(r io.Reader, n int) ([]byte, error) {
	b := make([]byte, n)
	got, err := io.ReadFull(r, b)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return nil, fmt.Errorf("%w: the export is truncated by at least %d bytes", ErrDamaged, n-got)
	}
	return b, err
}
