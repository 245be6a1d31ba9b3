//go:build wide

package upgrade

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/suites/upgrade/recordingtest"
	"github.com/synodkit/synod/internal/testport"
	"github.com/synodkit/synod/sim/history"
)

const (
	counters      = "counters" // the program in testdata
	counterNames  = 3
	snapshotEvery = 8 // as in that program
	pastSnapshot  = snapshotEvery + 3
)

// cluster is a replicated service whose directories the release has created.
type cluster struct {
	t       *testing.T
	members []*server
	flags   []string
	own     map[*server][]string // further flags of each process, which override those
	sent    atomic.Int64         // acknowledged commands
}

func memberDir(site recordingtest.Site, i int) string {
	return filepath.Join(site.Dir, fmt.Sprint("member", i))
}

// initMembers creates the members' directories, and returns their addresses.
func initMembers(t *testing.T, site recordingtest.Site) (peers []string) {
	for i := range size {
		peers = append(peers, run(t, oldest(counters), "-dir", memberDir(site, i))+"@"+testport.Address(site.Port+size+i))
	}
	return peers
}

func clusterAt(t *testing.T, site recordingtest.Site, peers []string, protocol, state string, flags ...string) *cluster {
	c := &cluster{t: t, own: map[*server][]string{}}
	for i := range size {
		m := newServer(t, fmt.Sprint("member", i), site.Port+i)
		c.members = append(c.members, m)
		c.own[m] = []string{"-dir", memberDir(site, i), "-listen", testport.Address(site.Port + size + i)}
	}
	c.flags = append(flags, "-consensus", protocol, "-state", state, "-peers", strings.Join(peers, ","))
	return c
}

func newCluster(t *testing.T, protocol, state string, flags ...string) *cluster {
	site := newSite(t)
	return clusterAt(t, site, initMembers(t, site), protocol, state, flags...)
}

func (c *cluster) start(binary string, servers ...*server) {
	for _, s := range servers {
		s.start(binary, slices.Concat([]string{"-http", s.address}, c.flags, c.own[s])...)
	}
	awaitAnswers(servers...)
}

// newClient starts a process that reaches the members over the service's wire protocol. It sets Quorum
// under a Byzantine protocol.
func (c *cluster) newClient(binary string) *server {
	dir := c.t.TempDir()
	client := newServer(c.t, "client "+binary, testport.Reserve(c.t, 1))
	c.own[client] = []string{"-dir", dir}
	c.start(binary, client)
	return client
}

// add sends the command of a number. Its result shows whether each earlier one took effect exactly once.
func add(through *server, number int64) error {
	got, err := through.request(http.MethodPost, fmt.Sprintf("/add?id=%d&name=%d", number, number%counterNames))
	if want := fmt.Sprint(number/counterNames + 1); err == nil && got != want {
		return fmt.Errorf("command %d through %s returned %s, want %s", number, through.name, got, want)
	}
	return err
}

func (c *cluster) advance(commands int) {
	c.t.Helper()
	for i := range commands {
		require.NoError(c.t, add(c.members[i%size], c.sent.Load()))
		c.sent.Add(1)
	}
}

// count returns the value of a counter after the acknowledged commands.
func (c *cluster) count(name int64) int64 {
	return (c.sent.Load() + counterNames - 1 - name) / counterNames
}

// requireState checks the table of sessions, the next commands and each member's copy of the state.
func (c *cluster) requireState() {
	c.t.Helper()
	require.NoError(c.t, add(c.members[0], 0), "repeating the first command")
	require.NoError(c.t, add(c.members[1], c.sent.Load()-1), "repeating the last command")
	c.advance(counterNames)
	for _, m := range c.members {
		for name := range int64(counterNames) {
			await(c.t, m.name+" has all commands", func() bool { return getJSON[int64](m, fmt.Sprint("/local?name=", name)) == c.count(name) })
		}
		require.Equal(c.t, c.members[0].get("/local?name=time"), m.get("/local?name=time"), "the agreed time on %s", m.name)
	}
}

// serviceStatus is a part of service.Status.
type serviceStatus struct {
	Format  uint64
	Members []struct{ Format uint64 }
}

// awaitNewestFormat waits until the upgraded members have activated the format that they support.
func (c *cluster) awaitNewestFormat() {
	c.t.Helper()
	for _, m := range c.members {
		await(c.t, m.name+" activates the newest format", func() bool {
			status := getJSON[serviceStatus](m, "/status")
			var newest uint64
			for _, member := range status.Members {
				newest = max(newest, member.Format)
			}
			return status.Format == newest
		})
	}
}

// Half of the members are killed and half are stopped.
func TestServiceDirectoriesAndBackups(t *testing.T) {
	r := needRelease(t)
	forEach(t, r.serviceProtocols, func(t *testing.T, protocol string) {
		forEach(t, r.serviceStates, func(t *testing.T, state string) {
			if state == "disk" && !listed(r.serviceShapes, protocol) { // a DiskMap's files do not depend on the protocol
				r.skipUnrecorded(t)
			}
			site, peers := recordingtest.Written(t, source, networkPorts, func(site recordingtest.Site) []string {
				peers := initMembers(t, site)
				c := clusterAt(t, site, peers, protocol, state)
				c.start(released(counters), c.members...)
				c.advance(pastSnapshot)
				writeFile(t, filepath.Join(site.Dir, "backup"), c.members[0].get("/backup"))
				c.advance(1)
				stop(syscall.SIGKILL, c.members[:size/2]...)
				stop(syscall.SIGTERM, c.members[size/2:]...)
				return peers
			})

			c := clusterAt(t, site, peers, protocol, state)
			c.sent.Store(pastSnapshot + 1)
			c.start(current(counters), c.members...)
			c.requireState()
			stop(syscall.SIGTERM, c.members...)

			restored := newCluster(t, protocol, state, "-cluster", "second", "-restore", filepath.Join(site.Dir, "backup"))
			restored.sent.Store(pastSnapshot)
			restored.start(current(counters), restored.members...)
			restored.requireState()
		})
	})
}

// Clients of both versions write throughout, and their history must be linearizable.
// Each member misses more than the others' logs keep.
// The cluster keeps the release's format until its last member is upgraded.
func TestServiceRollingUpgrade(t *testing.T) {
	r := needPrograms(t)
	forEach(t, r.serviceShapes+" tendermint", func(t *testing.T, protocol string) {
		forEach(t, r.serviceStates, func(t *testing.T, state string) { testServiceRollingUpgrade(t, r, newCluster(t, protocol, state)) })
	})
}

func testServiceRollingUpgrade(t *testing.T, r release, c *cluster) {
	c.start(released(counters), c.members...)
	clients := []*server{c.newClient(released(counters)), c.newClient(current(counters))}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	load, ctx := errgroup.WithContext(ctx)
	load.Go(func() error {
		for n := int64(0); env.Sleep(ctx, 20*time.Millisecond) == nil; n = c.sent.Add(1) {
			if err := add(clients[n%2], n); err != nil {
				return err
			}
		}
		return nil
	})
	shared := newSharedCounter(len(clients))
	for i, client := range clients {
		load.Go(func() error { return shared.use(ctx, i, client) })
	}
	progress := func(commands int64) {
		target, allHaveWritten := c.sent.Load()+commands, shared.nextWrites()
		await(t, "the clients make progress", func() bool { return c.sent.Load() >= target && allHaveWritten() || ctx.Err() != nil })
		if ctx.Err() != nil {
			t.Fatal(load.Wait())
		}
	}
	for i, m := range c.members {
		progress(2)
		stop(syscall.SIGTERM, m)
		progress(2 * snapshotEvery)
		for _, upgraded := range c.members[:i] {
			require.Equal(t, r.serviceFormat, getJSON[serviceStatus](upgraded, "/status").Format, "the format of %s", upgraded.name)
		}
		c.start(current(counters), m)
		least := c.count(0)
		await(t, m.name+" catches up", func() bool { return getJSON[int64](m, "/local?name=0") >= least })
		for _, client := range clients {
			require.GreaterOrEqual(t, getJSON[int64](client, "/count?name=0"), least)
			require.Len(t, getJSON[serviceStatus](client, "/status").Members, size)
		}
	}
	c.awaitNewestFormat()
	progress(4)
	cancel()
	require.NoError(t, load.Wait())
	require.NoError(t, shared.check(t.Context()))
	require.NoError(t, shared.history.Do(t.Context(), 0, false, func(context.Context) (any, error) { return 0, nil }))
	require.ErrorIs(t, shared.check(t.Context()), history.ErrNotLinearizable, "the check must notice a stale read")
	c.requireState()

	stop(syscall.SIGKILL, c.members...)
	c.start(current(counters), c.members...)
	c.requireState()
}
