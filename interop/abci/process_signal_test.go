//go:build unix

package abci_test

import (
	"bufio"
	"context"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func newMachine(t *testing.T) *machine {
	home := t.TempDir()
	require.NoError(t, spawn(t, "synod-abci", "init", "--home", home, "--validators", "1").Wait())
	return &machine{t: t, home: filepath.Join(home, "node0")}
}

func TestAHangUpStopsANodeInOrder(t *testing.T) {
	if signal.Ignored(syscall.SIGHUP) {
		t.Skip("under nohup, the node ignores SIGHUP too")
	}
	t.Parallel()
	m := newMachine(t)
	m.start()
	m.node.expect("committed")
	require.NoError(t, m.node.Process.Signal(syscall.SIGHUP))
	require.NoError(t, m.node.Wait())
	m.node.expect("the node is stopping")
}

func TestAClosedLogStopsANodeInOrder(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.startApp()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	node := exec.CommandContext(ctx, os.Args[0], "start", "--home", m.home, "--app", m.socket,
		"--listen", "/ip4/127.0.0.1/tcp/0", "--rpc", "127.0.0.1:0", "--empty-interval", "100ms")
	node.Env = append(os.Environ(), roleVariable+"=synod-abci")
	_, err := node.StdinPipe() // it ends with its input
	require.NoError(t, err)
	log, err := node.StderrPipe()
	require.NoError(t, err)
	require.NoError(t, node.Start())
	for lines := bufio.NewScanner(log); !strings.Contains(lines.Text(), "committed"); {
		require.True(t, lines.Scan(), "the node has ended without a block")
	}
	require.NoError(t, log.Close())
	require.Error(t, node.Wait())
	require.Equal(t, 141, node.ProcessState.ExitCode(), "a process that a signal has killed has no exit code")
}
