package testnet

import (
	"context"
	"io"
	"os"

	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/cli"
	"github.com/synodkit/synod/node/testnet/spec"
)

// Main runs the command in os.Args until it ends or gets SIGINT, SIGTERM or SIGHUP, and exits. A
// failure is one line on standard error and status 1.
func Main[S, X any](l spec.Ledger[S, X]) {
	a, err := app.New(l)
	if err != nil {
		os.Exit(cli.Report(l.Name, err, os.Stderr))
	}
	cli.Main(a)
}

// Run runs one command, such as "up --until-block 5". The end of ctx acts like Ctrl-C.
func Run[S, X any](ctx context.Context, l spec.Ledger[S, X], args []string, stdout, stderr io.Writer) error {
	a, err := app.New(l)
	if err != nil {
		return err
	}
	return cli.Run(ctx, a, args, stdout, stderr)
}
