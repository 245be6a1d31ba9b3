package cli

import (
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/logqueue"
	"github.com/synodkit/synod/internal/testnet/app"
)

const (
	// repeatPause is how long further signals count as the first. timeout(1) sends each one twice.
	repeatPause = 200 * time.Millisecond

	statusClosedOutput = 141 // what a shell reports for a process that SIGPIPE has ended
)

// Main runs the command in os.Args and exits. SIGINT, SIGTERM, SIGHUP and a closed output end the
// command in order. A second SIGINT or SIGTERM ends the process at once.
func Main(a *app.App) {
	ending := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // nohup ignores it
		ending = append(ending, syscall.SIGHUP)
	}
	signalled, _ := signal.NotifyContext(context.Background(), ending...) // until the process exits
	ctx, end := env.WithCancelCause(signalled)
	// A write to a closed pipe now fails instead of killing the process. The signal itself does not
	// end the command, because sockets raise it too.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	p := &program{app: a, stdout: watchPipe(os.Stdout, end), stderr: watchPipe(os.Stderr, end)}
	env.AfterFunc(signalled, p.exitOnSecondSignal) // not ctx: up would count what its own write has started as a leak
	err := p.run(ctx, os.Args[1:])
	status := statusClosedOutput
	if !errors.Is(context.Cause(ctx), syscall.EPIPE) {
		status = Report(a.Name, err, os.Stderr)
	}
	logqueue.Flush()
	os.Exit(status)
}

func (p *program) exitOnSecondSignal() {
	_ = env.Sleep(context.Background(), repeatPause) // cannot fail: the context never ends
	again, _ := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	<-again.Done()
	if dir := p.temporary.Load(); dir != nil {
		_ = os.RemoveAll(*dir) // it holds keys; nodes that still write may leave other files
	}
	os.Exit(1) // without a message, because a blocked output may be why the command did not end
}

// watchPipe returns a writer to f that calls closed once f has no reader.
func watchPipe(f *os.File, closed func(error)) io.Writer {
	if info, err := f.Stat(); err == nil && info.Mode()&os.ModeCharDevice != 0 {
		return f // up recognizes a terminal by this type
	}
	return pipeWriter{f, closed}
}

type pipeWriter struct {
	out    io.Writer
	closed func(error)
}

func (w pipeWriter) Write(p []byte) (int, error) {
	n, err := w.out.Write(p)
	if errors.Is(err, syscall.EPIPE) {
		w.closed(err)
	}
	return n, err
}
