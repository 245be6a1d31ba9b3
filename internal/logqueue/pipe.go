package logqueue

import (
	"errors"
	"io"
	"os"
	"syscall"
)

// WatchPipe returns a writer to f that calls closed once f has no reader. The functions of this package
// take that writer in place of f.
func WatchPipe(f *os.File, closed func(error)) io.Writer {
	if info, err := f.Stat(); err == nil && info.Mode()&os.ModeCharDevice != 0 {
		return f // commands recognize a terminal by this type
	}
	return pipeWriter{f, closed}
}

type pipeWriter struct {
	out    io.Writer // the file or its queue
	closed func(error)
}

func (w pipeWriter) Write(p []byte) (int, error) {
	n, err := w.out.Write(p)
	if errors.Is(err, syscall.EPIPE) {
		w.closed(err)
	}
	return n, err
}
