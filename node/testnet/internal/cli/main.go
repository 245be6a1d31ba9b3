package cli

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/synodkit/synod/internal/testnet/app"
)

// Main runs the command in os.Args until it ends or gets SIGINT or SIGTERM, and exits.
func Main(a *app.App) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := Run(ctx, a, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(Report(a.Name, err, os.Stderr))
}
