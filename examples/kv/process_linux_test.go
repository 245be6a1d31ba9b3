package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/catalog"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testport"
	"github.com/synodkit/synod/service"
	"github.com/synodkit/synod/stm"
)

const processTimeout = 200 * time.Millisecond

// process is a kv member that the test has started.
type process struct {
	id            service.ID
	dir           string
	address, http string
	args          []string
	cmd           *exec.Cmd // nil while it is down
}

// processCluster is changed by the test's goroutine alone.
type processCluster struct {
	t        *testing.T
	protocol catalog.Entry
	members  []*process
	urls     *stm.Var[[]string] // for the clients
	client   *http.Client
}

func (c *processCluster) newProcess() *process {
	port := testport.Reserve(c.t, 2)
	p := &process{dir: c.t.TempDir(), http: testport.Address(port)}
	id, err := run(c.t, "init", p.dir)
	require.NoError(c.t, err)
	p.id = service.ID(strings.TrimSpace(id))
	p.address = fmt.Sprintf("%s@%s", p.id, testport.Address(port+1))
	c.t.Cleanup(func() {
		c.kill(p)
		if c.t.Failed() && slices.Contains(c.members, p) {
			out := p.output()
			c.t.Logf("%s:\n%s", p.id, out[max(len(out)-1500, 0):])
		}
	})
	return p
}

func (p *process) output() string {
	out, _ := os.ReadFile(filepath.Join(p.dir, "output")) // empty if it never ran
	return string(out)
}

func startProcesses(t *testing.T, protocol catalog.Entry) *processCluster {
	c := &processCluster{t: t, protocol: protocol, urls: stm.NewVar[[]string](nil)}
	c.client = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 8}}
	t.Cleanup(c.client.CloseIdleConnections)
	for range clusterSize(protocol) {
		c.members = append(c.members, c.newProcess())
	}
	for _, p := range c.members {
		c.configure(p)
		c.start(p)
	}
	c.publish()
	return c
}

func (c *processCluster) configure(p *process, more ...string) {
	p.args = append([]string{"serve", "--consensus", c.protocol.Name, "--dir", p.dir, "--http", p.http, "--timeout", processTimeout.String(), "--snapshot-every", "20"}, more...)
	for _, m := range c.members {
		p.args = append(p.args, "--peers", m.address)
	}
}

func (c *processCluster) publish() {
	var urls []string
	for _, p := range c.members {
		urls = append(urls, "http://"+p.http)
	}
	require.NoError(c.t, stm.Do(c.t.Context(), func(tx *stm.Tx) error { c.urls.Set(tx, urls); return nil }))
}

// start returns once the process serves.
func (c *processCluster) start(p *process) {
	out, err := os.Create(filepath.Join(p.dir, "output"))
	require.NoError(c.t, err)
	defer out.Close()
	cmd := exec.Command(os.Args[0], p.args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), childVariable+"=1"), out, out
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	require.NoError(c.t, cmd.Start())
	p.cmd = cmd
	for began := time.Now(); !strings.Contains(p.output(), " serves "); {
		require.NotContains(c.t, p.output(), "kv:")
		require.Less(c.t, time.Since(began), time.Minute, p.output())
		require.NoError(c.t, env.Sleep(c.t.Context(), 20*time.Millisecond))
	}
}

// kill fails the test if the process had ended by itself.
func (c *processCluster) kill(p *process) {
	if p.cmd == nil {
		return
	}
	err := errors.Join(p.cmd.Process.Kill(), p.cmd.Wait())
	if p.cmd.ProcessState.Exited() || strings.Contains(p.output(), "DATA RACE") {
		c.t.Errorf("%s failed: %v\n%s", p.id, err, p.output())
	}
	p.cmd = nil
}

// call decodes the answer to a request, or returns the server's error.
func (c *processCluster) call(ctx context.Context, method, target, key, body string, answer any) error {
	request, err := http.NewRequestWithContext(ctx, method, target, strings.NewReader(body))
	if err != nil {
		return err
	}
	if key != "" {
		request.Header.Set("Idempotency-Key", key)
	}
	response, err := c.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	raw, err := io.ReadAll(response.Body)
	if err != nil || !slices.Contains([]int{200, 404, 412}, response.StatusCode) {
		return cmp.Or(err, fmt.Errorf("%s: %s", response.Status, raw))
	}
	return json.Unmarshal(raw, answer)
}

// insist repeats a request, with the given members in turn, until it succeeds.
func (c *processCluster) insist(members []*process, method, path, body string, answer any) {
	ctx, cancel := context.WithTimeout(c.t.Context(), 2*time.Minute)
	defer cancel()
	var before error
	for i := 0; ; i++ {
		err := c.call(ctx, method, "http://"+members[i%len(members)].http+path, "", body, answer)
		if err == nil {
			return
		}
		require.NoError(c.t, env.Sleep(ctx, 50*time.Millisecond), "%s %s: %v, and before: %v", method, path, err, before)
		before = err
	}
}

// inject makes the fault of a number, half of the time at the leader, and repairs it.
func (c *processCluster) inject(n int) {
	var status service.Status
	c.insist(c.members, "GET", "/status", "", &status)
	i := slices.IndexFunc(c.members, func(p *process) bool { return p.id == status.Leader })
	if i < 0 || n%2 == 1 {
		i = rand.IntN(len(c.members))
	}
	victims := []*process{c.members[i]}
	wait := func() { require.NoError(c.t, env.Sleep(c.t.Context(), rand.N(4*processTimeout))) }
	switch n % 3 {
	case 0:
		if n%15 == 3 {
			victims = c.members
		}
		for _, p := range victims {
			c.kill(p)
		}
		wait()
		for _, p := range victims {
			c.start(p)
		}
	case 1:
		require.NoError(c.t, victims[0].cmd.Process.Signal(syscall.SIGSTOP))
		wait()
		require.NoError(c.t, victims[0].cmd.Process.Signal(syscall.SIGCONT))
	case 2:
		c.replace(i, rand.IntN(2) == 0)
	}
	c.insist(c.members[i:i+1], "GET", "/kv/ready", "", new(entry))
}

func (c *processCluster) replace(i int, dead bool) {
	old, fresh := c.members[i], c.newProcess()
	if dead {
		c.kill(old)
	}
	c.members[i] = fresh
	c.configure(fresh, "--join")
	c.start(fresh)
	change := fmt.Sprintf(`{"add": [%q], "remove": [%q]}`, fresh.address, old.id)
	c.insist(slices.Concat(c.members[:i], c.members[i+1:]), "POST", "/members", change, new([]service.Member))
	c.publish()
	c.kill(old)
	require.NoError(c.t, os.RemoveAll(old.dir))
}
