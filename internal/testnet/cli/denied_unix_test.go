//go:build unix

package cli

import (
	"context"
	"io"
	"io/fs"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/node/testnet/spec"
)

// The ledger stands in for the file system, which denies root nothing.
func TestCommandNamesItsUserWhenAFileIsDenied(t *testing.T) {
	program := *cointest.App()
	program.GenesisWithData = func(context.Context, spec.Setup, []byte, io.Writer) ([]byte, error) {
		return nil, &fs.PathError{Op: "open", Path: "holders", Err: fs.ErrPermission}
	}
	args := []string{"init", "--out", t.TempDir(), "--genesis-data", scenarioFile(t, "data")}
	require.ErrorContains(t, Run(t.Context(), &program, args, io.Discard, io.Discard), "this process runs as user")
}
