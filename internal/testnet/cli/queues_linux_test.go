package cli

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/logqueue"
	"github.com/synodkit/synod/internal/testnet/api"
)

// hungLog is a named pipe that is full of empty lines. Its reader has not read yet.
type hungLog struct {
	path   string
	reader *os.File
}

func newHungLog(t *testing.T) hungLog {
	path := filepath.Join(t.TempDir(), "log")
	require.NoError(t, syscall.Mkfifo(path, 0o600))
	reader, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	require.NoError(t, err)
	t.Cleanup(func() { _ = reader.Close() })
	fd, err := syscall.Open(path, syscall.O_WRONLY|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	require.NoError(t, err)
	defer syscall.Close(fd)
	for err == nil {
		_, err = syscall.Write(fd, []byte(strings.Repeat("\n", 4096)))
	}
	require.ErrorIs(t, err, syscall.EAGAIN)
	return hungLog{path, reader}
}

// start runs the program with both outputs on the pipe, and kills it if it hangs.
func (l hungLog) start(t *testing.T, variables []string, args ...string) *exec.Cmd {
	out, err := os.OpenFile(l.path, os.O_WRONLY, 0)
	require.NoError(t, err)
	defer out.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	cmd := exec.CommandContext(ctx, os.Args[0], args...)
	cmd.Env = append(os.Environ(), variables...)
	cmd.Stdout = out
	cmd.Stderr = out
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		cancel()
		_ = cmd.Wait() // the test may have waited
	})
	return cmd
}

// awaitAnswer returns the first page that a starting process serves at a path.
func awaitAnswer(t *testing.T, address, path string) (page string) {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	require.Eventually(t, func() bool {
		res, err := client.Get("http://" + address + path)
		if err != nil {
			return false
		}
		defer res.Body.Close()
		body, err := io.ReadAll(res.Body)
		page = string(body)
		return err == nil && res.StatusCode == http.StatusOK
	}, time.Minute, 50*time.Millisecond)
	return page
}

func terminate(t *testing.T, cmd *exec.Cmd) {
	require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
	require.NoError(t, cmd.Wait())
}

func TestAHungLogStopsNoNode(t *testing.T) {
	t.Parallel()
	for _, output := range []string{"stderr", "file"} {
		t.Run(output, func(t *testing.T) {
			t.Parallel()
			_, folders := initFolders(t, 1, "--consensus", "tendermint")
			log := newHungLog(t)
			address := closedPort(t)
			variables := []string{"GOLOG_OUTPUT=" + output}
			if output == "file" {
				variables = append(variables, "GOLOG_FILE="+log.path)
			}
			cmd := log.start(t, variables, "node", "--home", folders[0], "--http", address, "--log-level", "debug")
			awaitAnswer(t, address, "/ready")
			waitFor(t, "http://"+address, func(s api.Status) bool { return s.Height > 3 })
			terminate(t, cmd)
		})
	}
}

func TestAHungLogDelaysNoExitForLong(t *testing.T) {
	t.Parallel()
	t.Run("dashboard", func(t *testing.T) {
		t.Parallel()
		address := closedPort(t)
		cmd := newHungLog(t).start(t, nil, "dashboard", "--listen", address, closedPort(t))
		awaitAnswer(t, address, "/")
		terminate(t, cmd)
	})
	for _, command := range []string{"node", "signer"} {
		t.Run(command+" that fails", func(t *testing.T) {
			t.Parallel()
			cmd := newHungLog(t).start(t, nil, command, "--home", t.TempDir())
			require.EqualError(t, cmd.Wait(), "exit status 1")
		})
	}
}

// This test is not parallel, because a command that serves flushes all queues of the process.
func TestACommandDropsNoLineOfANodeBesideIt(t *testing.T) {
	log := newHungLog(t)
	out, err := os.OpenFile(log.path, os.O_WRONLY, 0)
	require.NoError(t, err)
	defer out.Close()
	const lines = 1000
	for range lines {
		fmt.Fprintln(logqueue.For(out), "a line of the node")
	}
	status, _, _ := command(t.Context(), "version")
	require.Zero(t, status)
	go func() {
		_ = logqueue.Await(t.Context(), out)
		_ = out.Close()
	}()
	text, err := io.ReadAll(log.reader)
	require.NoError(t, err)
	require.Equal(t, lines, strings.Count(string(text), "of the node"))
}

func TestUpRunsWithoutItsReaderAndKeepsItsResult(t *testing.T) {
	t.Parallel()
	log := newHungLog(t)
	address := closedPort(t)
	_, port, _ := strings.Cut(address, ":")
	cmd := log.start(t, []string{"GOLOG_FILE=" + log.path},
		"up", "--nodes", "1", "--slot", "50ms", "--base-port", port, "--dashboard-port", "0", "--log-level", "info", "--json")
	awaitAnswer(t, address, "/ready")
	waitFor(t, "http://"+address, func(s api.Status) bool { return s.Height > 3 })
	require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
	text, err := io.ReadAll(log.reader)
	require.NoError(t, err)
	require.NoError(t, cmd.Wait())
	require.Contains(t, string(text), `"leaks":0`)
	require.NotContains(t, string(text), "dropped here")
}

func TestTheErrorFollowsTheQueuedLines(t *testing.T) {
	t.Parallel()
	_, folders := initFolders(t, 1, "--consensus", "tendermint")
	log := newHungLog(t)
	address := closedPort(t)
	cmd := log.start(t, nil, "node", "--home", folders[0], "--http", address, "--log-level", "info")
	require.Contains(t, awaitAnswer(t, address, "/ready"), "true")
	forbidWrites(t, cmd)
	require.Eventually(t, func() bool { return askStatus(t.Context(), "http://"+address) != nil }, time.Minute, 10*time.Millisecond)
	var lines []string
	for scanner := bufio.NewScanner(log.reader); scanner.Scan(); {
		// Standard output has its own queue, so its line may come anywhere.
		if !strings.HasPrefix(scanner.Text(), `{"name":`) {
			lines = append(lines, scanner.Text())
		}
	}
	require.EqualError(t, cmd.Wait(), "exit status 1")
	require.Contains(t, fmt.Sprint(lines), "the node has started")
	require.Regexp(t, `^\w+: .*file too large`, lines[len(lines)-1])
}
