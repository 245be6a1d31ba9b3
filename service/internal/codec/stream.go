package codec

import (
	"bufio"
	"io"
)

// WriteStream writes what produce writes as frames, and then an empty frame.
func WriteStream(w *bufio.Writer, produce func(io.Writer) error) error {
	if err := produce(streamWriter{w}); err != nil {
		return err
	}
	return WriteFrames(w, nil)
}

type streamWriter struct{ w *bufio.Writer }

func (s streamWriter) Write(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	return len(b), WriteFrames(s.w, b)
}

// ReadStream returns a reader of what WriteStream has written. It reads nothing beyond that.
func ReadStream(r *bufio.Reader) io.Reader { return &streamReader{r: r} }

type streamReader struct {
	r    *bufio.Reader
	rest []byte
	err  error
}

func (s *streamReader) Read(b []byte) (int, error) {
	if len(s.rest) == 0 && s.err == nil {
		s.rest, s.err = ReadFrame(s.r)
		if s.err = unexpected(s.err); s.err == nil && len(s.rest) == 0 {
			s.err = io.EOF
		}
	}
	n := copy(b, s.rest)
	s.rest = s.rest[n:]
	return n, s.err
}
