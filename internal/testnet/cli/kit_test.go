package cli

import (
	"context"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/internal/testport"
)

// execute is the coin's program without the process. Its networks take any ports.
func execute(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	return Report("testnet", Run(ctx, cointest.App(), onAnyPorts(args), stdout, stderr), stderr)
}

func onAnyPorts(args []string) []string {
	if (args[0] == "up" || args[0] == "scenario" || args[0][0] == '-') && !slices.Contains(args, "--base-port") {
		return append(slices.Clone(args), "--base-port", "0")
	}
	return args
}

// isolated is like command, but one that runs nodes or opens a store gets a process of its own.
func isolated(ctx context.Context, args ...string) (status int, stdout, stderr string) {
	if !slices.Contains([]string{"up", "scenario", "node", "store"}, args[0]) && args[0][0] != '-' {
		return command(ctx, args...)
	}
	var out, errs strings.Builder
	cmd := exec.CommandContext(ctx, os.Args[0], onAnyPorts(args)...)
	cmd.Stdout, cmd.Stderr = &out, &errs
	err := cmd.Run()
	if cmd.ProcessState == nil {
		return -1, "", err.Error()
	}
	return cmd.ProcessState.ExitCode(), out.String(), errs.String()
}

func closedPort(t *testing.T) string { return testport.Address(testport.Reserve(t, 1)) }

// summary is what scripts read of up --json.
type summary struct {
	Nodes, Violations, Leaks, Restarts, Partitions int
	Height, Rollbacks                              uint64
	Converged                                      bool

	FirstBlockSeconds float64 `json:"first_block_seconds"`
	TxsAccepted       int     `json:"txs_accepted"`
	TxsOnChain        int     `json:"txs_on_chain"`
	TxsPending        int     `json:"txs_pending"`
}

// sent is what scripts read of tx send --json.
type sent struct {
	api.Tx
	From, To           coin.Address
	Amount, Fee, Nonce uint64
}
