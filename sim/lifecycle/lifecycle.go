package lifecycle

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime/debug"
	"slices"
	"syscall"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/sim/lifecycle/internal/trial"
)

// Application is what a campaign tests: a [Chain] or a [Service].
type Application interface {
	subjects() ([]trial.Subject, error)
}

// Main runs the campaign that the program's arguments describe, and exits with 1 if it fails. An
// interrupt lets the current runs end and prints the summary, with INCOMPLETE in place of PASS.
// A second one ends the program.
func Main(applications ...Application) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400) // simulations make much garbage and keep little
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	env.AfterFunc(ctx, stop)
	if err := run(ctx, program(), os.Args[1:], os.Stdout, applications); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// Run is [Main] for tests. It takes the arguments without the program's name, and writes to out.
// For a failed run it prints the arguments that replay it.
func Run(ctx context.Context, args []string, out io.Writer, applications ...Application) error {
	return run(ctx, "", args, out, applications)
}

func run(ctx context.Context, program string, args []string, out io.Writer, applications []Application) error {
	var subjects []trial.Subject
	for _, a := range applications {
		more, err := a.subjects()
		if err != nil {
			return fmt.Errorf("lifecycle: %w", err)
		}
		subjects = slices.Concat(subjects, more)
	}
	if err := trial.Command(ctx, program, subjects, args, out); err != nil {
		return fmt.Errorf("lifecycle: %w", err)
	}
	return nil
}

// program returns a command that starts this program from anywhere in its module.
func program() string {
	if info, ok := debug.ReadBuildInfo(); ok && info.Path != "" && info.Path != "command-line-arguments" {
		return "go run " + info.Path
	}
	return "go run ."
}
