//go:build unix

package cli

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/orderly"
)

// startProgram starts a process that is killed if it hangs. Its temporary files go to tmp.
func startProgram(t *testing.T, tmp string, words ...string) (*exec.Cmd, io.ReadCloser, *bytes.Buffer) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	cmd, stderr := exec.CommandContext(ctx, words[0], words[1:]...), new(bytes.Buffer)
	cmd.Env, cmd.Stderr = append(os.Environ(), "TMPDIR="+tmp), stderr
	stdout, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { cancel(); _ = cmd.Wait() })
	return cmd, stdout, stderr
}

func TestUpDeletesItsKeys(t *testing.T) {
	t.Parallel()
	up := []string{os.Args[0], "up", "--nodes", "1", "--slot", "20ms", "--base-port", "0", "--dashboard-port", "0"}
	hangUp := func(cmd *exec.Cmd, _ io.Closer) error { return cmd.Process.Signal(syscall.SIGHUP) }
	for name, tc := range map[string]struct {
		words  []string
		act    func(*exec.Cmd, io.Closer) error
		status int
		last   string
	}{
		"SIGHUP":        {up, hangUp, 0, ""},
		"closed output": {up, func(_ *exec.Cmd, out io.Closer) error { return out.Close() }, orderly.StatusClosedOutput, ""},
		"SIGHUP ignored": {
			append([]string{"sh", "-c", `trap "" HUP; exec "$@" --until-block 10`, "sh"}, up...), hangUp, 0, "ok: all nodes",
		},
	} {
		t.Run(name, func(t *testing.T) {
			if name == "SIGHUP" && signal.Ignored(syscall.SIGHUP) {
				t.Skip("the tests run under nohup")
			}
			tmp := t.TempDir()
			cmd, stdout, stderr := startProgram(t, tmp, tc.words...)
			lines := bufio.NewReader(stdout)
			_, err := lines.ReadString('\n')
			require.NoError(t, err)
			require.NoError(t, tc.act(cmd, stdout))
			rest, _ := io.ReadAll(lines)
			_ = cmd.Wait()
			require.Equal(t, tc.status, cmd.ProcessState.ExitCode(), stderr)
			require.Empty(t, stderr.String())
			require.Contains(t, string(rest), tc.last)
			left, err := os.ReadDir(tmp)
			require.NoError(t, err)
			require.Empty(t, left)
		})
	}
}

// A client with an unfinished request delays the shutdown for longer than repeatPause.
func TestASlowShutdownAfterASignalSucceeds(t *testing.T) {
	t.Parallel()
	cmd, stdout, stderr := startProgram(t, t.TempDir(), os.Args[0], "up", "--nodes", "1", "--slot", "20ms", "--base-port", "0", "--dashboard-port", "0")
	var address string
	for lines := bufio.NewScanner(stdout); address == "" && lines.Scan(); {
		if rest, ok := strings.CutPrefix(lines.Text(), "node0 http://"); ok {
			address, _, _ = strings.Cut(rest, "/")
		}
	}
	conn, err := net.Dial("tcp", address)
	require.NoError(t, err)
	defer conn.Close()
	_, err = fmt.Fprintf(conn, "POST /tx HTTP/1.1\r\nHost: %s\r\nContent-Length: 100\r\nExpect: 100-continue\r\n\r\n", address)
	require.NoError(t, err)
	status, err := bufio.NewReader(conn).ReadString('\n')
	require.NoError(t, err)
	require.Equal(t, "HTTP/1.1 100 Continue\r\n", status)

	require.NoError(t, cmd.Process.Signal(os.Interrupt))
	_, err = io.Copy(io.Discard, stdout)
	require.NoError(t, err)
	require.NoError(t, cmd.Wait(), stderr)
}

// blockedOnInput starts a command that reads a named pipe, and returns once it has opened the pipe.
func blockedOnInput(t *testing.T, args ...string) (*exec.Cmd, *bytes.Buffer) {
	pipe := filepath.Join(t.TempDir(), "pipe")
	require.NoError(t, exec.Command("mkfifo", pipe).Run())
	cmd, _, stderr := startProgram(t, t.TempDir(), append(append([]string{os.Args[0]}, args...), pipe)...)
	w, err := os.OpenFile(pipe, os.O_WRONLY, 0)
	require.NoError(t, err)
	t.Cleanup(func() { _ = w.Close() })
	return cmd, stderr
}

func TestASignalEndsTheWaitForInput(t *testing.T) {
	t.Parallel()
	for _, words := range []string{"tx submit --node " + closedPort(t), "scenario"} {
		cmd, stderr := blockedOnInput(t, strings.Fields(words)...)
		require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
		require.EqualError(t, cmd.Wait(), "exit status 1")
		require.Contains(t, stderr.String(), "interrupted while reading")
	}
}

func TestASecondSignalEndsTheProcess(t *testing.T) {
	t.Parallel()
	cmd, _ := blockedOnInput(t, "store", "verify", "--from")
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for len(ended) == 0 {
		_ = cmd.Process.Signal(syscall.SIGTERM) // fails once the process has ended
		require.NoError(t, env.Sleep(t.Context(), 20*time.Millisecond))
	}
	require.EqualError(t, <-ended, "exit status 1")
}
