package codec

import (
	"bufio"
	"encoding/binary"
	"io"
	"slices"
)

// WriteFrames writes each part with its length.
func WriteFrames(w *bufio.Writer, parts ...[]byte) error {
	for _, part := range parts {
		_, _ = w.Write(binary.AppendUvarint(w.AvailableBuffer(), uint64(len(part)))) // the next Write repeats an error
		if _, err := w.Write(part); err != nil {
			return err
		}
	}
	return nil
}

// ReadFrame returns the next part, or io.EOF after the last. Memory grows only with the bytes read.
func ReadFrame(r *bufio.Reader) ([]byte, error) {
	const step = 1 << 20
	size, err := binary.ReadUvarint(r)
	if err != nil {
		return nil, err
	}
	part := []byte{}
	for have := 0; uint64(have) < size; have = len(part) {
		more := int(min(size-uint64(have), step))
		part = slices.Grow(part, more)[:have+more]
		if _, err := io.ReadFull(r, part[have:]); err != nil {
			return nil, unexpected(err)
		}
	}
	return part, nil
}

// ReadPairs calls each for every two frames, until r ends. If r is a default bufio.Reader, each may read from it too.
func ReadPairs(r io.Reader, each func(key, value []byte) error) error {
	for buffered := bufio.NewReader(r); ; {
		key, err := ReadFrame(buffered)
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		value, err := ReadFrame(buffered)
		if err != nil {
			return unexpected(err)
		}
		if err := each(key, value); err != nil {
			return err
		}
	}
}

func unexpected(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}
