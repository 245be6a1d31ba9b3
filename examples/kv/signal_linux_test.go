package main

import (
	"context"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/orderly"
)

func TestAHangUpOrAClosedOutputStopsAMemberInOrder(t *testing.T) {
	protocol, err := protocols().Lookup("raft")
	require.NoError(t, err)
	c := &processCluster{t: t, protocol: protocol}
	p := c.newProcess()
	c.members = []*process{p}
	c.configure(p)

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	reader, out, err := os.Pipe()
	require.NoError(t, err)
	defer out.Close()
	require.NoError(t, reader.Close())
	cmd := exec.CommandContext(ctx, os.Args[0], p.args...)
	cmd.Env = append(os.Environ(), childVariable+"=1")
	cmd.Stdout = out
	require.Error(t, cmd.Run())
	require.Equal(t, orderly.StatusClosedOutput, cmd.ProcessState.ExitCode(), "a process that a signal has killed has no exit code")

	if signal.Ignored(syscall.SIGHUP) {
		t.Skip("under nohup, the member ignores SIGHUP too")
	}
	c.start(p)
	require.NoError(t, p.cmd.Process.Signal(syscall.SIGHUP))
	err = p.cmd.Wait()
	p.cmd = nil
	require.NoError(t, err)
}
