//go:build wide

package upgrade

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testport"
)

const (
	size = 4
	// giveUpAfter ends a wait on a halted network. It is not a bound on speed.
	giveUpAfter = 90 * time.Second
)

var endings = map[string]syscall.Signal{"stopped": syscall.SIGTERM, "killed": syscall.SIGKILL}

// command returns a command that is killed before go test times out, which would skip all cleanups.
func command(t *testing.T, binary string, args ...string) *exec.Cmd {
	ctx := t.Context()
	if deadline, ok := t.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline.Add(-5*time.Second))
		t.Cleanup(cancel)
	}
	return exec.CommandContext(ctx, binary, args...)
}

// run returns the output of a command that must succeed.
func run(t *testing.T, binary string, args ...string) string {
	t.Helper()
	out, err := command(t, binary, args...).CombinedOutput()
	require.NoError(t, err, "%v: %s", args, out)
	return string(out)
}

// server is a process that can be started again with another binary. A failed test shows its output.
type server struct {
	t                  *testing.T
	name, address, log string
	process            *exec.Cmd  // nil while it is stopped
	exit               chan error // holds the result of a process that has ended
}

func newServer(t *testing.T, name string, port int) *server {
	s := &server{t: t, name: name, address: testport.Address(port), log: filepath.Join(t.TempDir(), "log")}
	t.Cleanup(func() {
		if s.process != nil {
			<-s.exit // the test's context has killed it
		}
		if t.Failed() {
			log, _ := os.ReadFile(s.log)
			t.Logf("%s:\n%s", name, log[max(0, len(log)-2048):])
		}
	})
	return s
}

func (s *server) start(binary string, args ...string) {
	s.t.Helper()
	log, err := os.OpenFile(s.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	require.NoError(s.t, err)
	defer log.Close()
	cmd := command(s.t, binary, args...)
	cmd.Stdout, cmd.Stderr = log, log
	_, err = cmd.StdinPipe() // for --until-stdin-closes
	require.NoError(s.t, err)
	require.NoError(s.t, cmd.Start())
	s.process = cmd
	s.exit = make(chan error, 1)
	go func() { s.exit <- cmd.Wait() }()
}

func (s *server) ended() bool { return len(s.exit) > 0 }

func readFile(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(content)
}

func writeFile(t *testing.T, path, content string) {
	t.Helper()
	require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
}

// stop signals all servers before it waits for any.
func stop(signal syscall.Signal, servers ...*server) {
	for _, s := range servers {
		require.NoError(s.t, s.process.Process.Signal(signal))
	}
	for _, s := range servers {
		err := <-s.exit
		s.process = nil
		if signal != syscall.SIGKILL {
			require.NoError(s.t, err, "exit of %s", s.name)
		}
	}
}

func (s *server) url() string { return "http://" + s.address }

// request returns the body of the answer, and an error unless its status is 200.
func (s *server) request(method, path string) (string, error) {
	request, err := http.NewRequestWithContext(s.t.Context(), method, s.url()+path, nil)
	if err != nil {
		return "", err
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: giveUpAfter}
	response, err := client.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s on %s: %s: %s", method, path, s.name, response.Status, body)
	}
	return string(body), err
}

func (s *server) get(path string) string {
	s.t.Helper()
	body, err := s.request(http.MethodGet, path)
	require.NoError(s.t, err)
	return body
}

func awaitAnswers(servers ...*server) {
	for _, s := range servers {
		await(s.t, s.name+" answers", func() bool {
			require.False(s.t, s.ended(), "%s has ended", s.name)
			_, err := s.request(http.MethodGet, "/status")
			return err == nil
		})
	}
}

func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	ctx, cancel := env.WithTimeout(t.Context(), giveUpAfter)
	defer cancel()
	for !done() {
		require.NoError(t, env.Sleep(ctx, 100*time.Millisecond), "waiting until %s", what)
	}
}
