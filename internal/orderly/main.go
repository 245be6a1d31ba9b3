package orderly

import (
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/logqueue"
)

// StatusClosedOutput is what a shell reports for a process that SIGPIPE has ended.
const StatusClosedOutput = 141

// Command is what [Main] runs.
type Command struct {
	// Run does the work. SIGINT, SIGTERM, SIGHUP and a write to a closed output end ctx.
	Run func(ctx context.Context, stdout, stderr io.Writer) error

	// Report prints Run's error, if there is one, and returns the exit status.
	Report func(error) int

	// Signalled, if set, is called in a goroutine of its own after the first signal.
	Signalled func()
}

// Main runs the command, flushes the queues of its outputs, and exits.
func Main(c Command) {
	ending := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // nohup ignores it
		ending = append(ending, syscall.SIGHUP)
	}
	signalled, _ := signal.NotifyContext(context.Background(), ending...) // until the process exits
	ctx, end := env.WithCancelCause(signalled)
	// A write to a closed pipe now fails instead of killing the process. The signal itself does not
	// end the command, because sockets raise it too.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	if c.Signalled != nil {
		env.AfterFunc(signalled, c.Signalled) // not ctx: up would count what its own write has started as a leak
	}
	err := c.Run(ctx, logqueue.WatchPipe(os.Stdout, end), logqueue.WatchPipe(os.Stderr, end))
	status := StatusClosedOutput
	if !errors.Is(context.Cause(ctx), syscall.EPIPE) {
		status = c.Report(err)
	}
	logqueue.Flush()
	os.Exit(status)
}
