//go:build linux

package ops

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	binaryVariable = "SYNOD_TESTNET"
	dashboardLine  = `(?i)dashboard.*(http://[\d.]+:\d+\S*)\s`
	timeout        = 2 * time.Minute // ends a test that hangs
)

// TestMain installs the commands outside the checkout, built as the Dockerfile builds them.
func TestMain(m *testing.M) {
	if binary() == "" {
		dir, err := os.MkdirTemp("", "synod-ops")
		if err != nil {
			log.Fatal(err)
		}
		defer os.RemoveAll(dir)
		install := exec.Command("go", "-C", "../..", "install", "./examples/testnet", "./examples/names", "./cmd/synod")
		install.Env = append(os.Environ(), "GOBIN="+dir, "CGO_ENABLED=0")
		if out, err := install.CombinedOutput(); err != nil {
			log.Panicf("%v: %s", err, out)
		}
		os.Setenv(binaryVariable, filepath.Join(dir, "testnet"))
	}
	m.Run()
}

func binary() string { return os.Getenv(binaryVariable) }

// run returns the standard output of a command that must succeed.
func run(t *testing.T, name string, args ...string) []byte {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	require.NoError(t, err, "%v\n%s%s", cmd, out, &stderr)
	return out
}

// server is a process that runs in an empty directory until the test ends.
type server struct {
	*exec.Cmd
	log string
}

func start(t *testing.T, name string, args ...string) server {
	t.Helper()
	dir := t.TempDir()
	out, err := os.Create(filepath.Join(dir, "output"))
	require.NoError(t, err)
	defer out.Close()
	s := server{exec.Command(name, args...), out.Name()}
	s.Dir, s.Stdout, s.Stderr, s.Env = dir, out, out, append(os.Environ(), "HOME="+dir, "TMPDIR="+dir)
	s.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	require.NoError(t, s.Start())
	t.Cleanup(func() {
		kill := func() { _ = syscall.Kill(-s.Process.Pid, syscall.SIGKILL) }
		if name == binary() { // its children have process groups of their own, so it must stop them
			_ = s.Process.Signal(syscall.SIGTERM)
			defer time.AfterFunc(timeout, kill).Stop()
		} else if s.ProcessState == nil { // after stop, its ID may be another's
			kill()
		}
		_ = s.Wait()
		text, _ := os.ReadFile(s.log)
		if t.Failed() {
			t.Logf("%v:\n%s", s.Cmd, text[max(0, len(text)-2000):])
		}
	})
	return s
}

// stop ends a process in order.
func (s server) stop(t *testing.T) {
	require.NoError(t, s.Process.Signal(syscall.SIGTERM))
	_ = s.Wait() // the status after a signal differs between programs
}

// printed waits for output that matches a pattern, and returns its first group.
func (s server) printed(t *testing.T, pattern string) (group string) {
	t.Helper()
	eventually(t, func(c *assert.CollectT) {
		text, _ := os.ReadFile(s.log)
		match := regexp.MustCompile(pattern).FindSubmatch(text)
		require.NotNil(c, match, "no output matches %s", pattern)
		group = string(match[1])
	})
	return group
}

// up starts a testnet and returns the URL of its dashboard.
func up(t *testing.T, flags ...string) string {
	t.Helper()
	return start(t, binary(), append([]string{"up"}, flags...)...).printed(t, dashboardLine)
}

// attach starts a dashboard for running nodes, and returns its URL.
func attach(t *testing.T, nodes ...string) string {
	t.Helper()
	return start(t, binary(), append([]string{"dashboard"}, nodes...)...).printed(t, dashboardLine)
}

func eventually(t *testing.T, check func(*assert.CollectT)) {
	t.Helper()
	require.EventuallyWithT(t, check, timeout, 200*time.Millisecond)
}

func decode[T any](t require.TestingT, text []byte) (v T) {
	require.NoError(t, json.Unmarshal(text, &v), "%s", text)
	return v
}

// request returns the body of a response, which must have status 200.
func request(t require.TestingT, method, url, body string) []byte {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, url, bytes.NewBufferString(body))
	require.NoError(t, err)
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	require.NoError(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	require.Equal(t, http.StatusOK, response.StatusCode, "%s: %s", url, text)
	return text
}

func get[T any](t require.TestingT, format string, args ...any) T {
	return decode[T](t, request(t, http.MethodGet, fmt.Sprintf(format, args...), ""))
}

// write creates a file with its directories, and returns its path.
func write(t *testing.T, path string, mode os.FileMode, content []byte) string {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(t, os.WriteFile(path, content, mode))
	return path
}

func read(t *testing.T, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	return content
}
