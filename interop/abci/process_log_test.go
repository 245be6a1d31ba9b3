//go:build unix

package abci_test

import (
	"context"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAFailedNodeExitsAlthoughItsLogHangs(t *testing.T) {
	t.Parallel()
	reader, log, err := os.Pipe()
	require.NoError(t, err)
	defer reader.Close()
	defer log.Close()
	require.NoError(t, log.SetWriteDeadline(time.Now().Add(time.Second)))
	_, err = log.Write(make([]byte, 2<<20)) // more than a pipe holds
	require.ErrorIs(t, err, os.ErrDeadlineExceeded)

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	node := exec.CommandContext(ctx, os.Args[0], "start", "--home", t.TempDir())
	node.Env = append(os.Environ(), roleVariable+"=synod-abci")
	node.Stderr = log
	_, err = node.StdinPipe() // it ends with its input
	require.NoError(t, err)
	require.EqualError(t, node.Run(), "exit status 1")
}
