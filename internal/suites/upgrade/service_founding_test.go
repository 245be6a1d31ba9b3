//go:build wide

package upgrade

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/suites/upgrade/recordingtest"
)

func needFounders(t *testing.T) release {
	r := needRelease(t)
	if !r.founders {
		t.Skip("this release stores neither a wait for founders nor the point of a restore")
	}
	return r
}

// Founders that the release has left waiting go on waiting, and serve once the last one has come.
func TestServiceFoundersKeepWaiting(t *testing.T) {
	needFounders(t)
	awaitWaiting := func(c *cluster) {
		for _, m := range c.members[:size-1] {
			await(c.t, m.name+" waits", func() bool { return strings.Contains(m.get("/status"), "once all founders have answered") })
		}
	}
	site, peers := recordingtest.Written(t, source, networkPorts, func(site recordingtest.Site) []string {
		peers := initMembers(t, site)
		c := clusterAt(t, site, peers, "raft", "retained")
		c.start(released(counters), c.members[:size-1]...)
		awaitWaiting(c)
		stop(syscall.SIGKILL, c.members[:size-1]...)
		return peers
	})
	c := clusterAt(t, site, peers, "raft", "retained")
	c.start(current(counters), c.members[:size-1]...)
	awaitWaiting(c)
	c.start(current(counters), c.members[size-1])
	c.advance(counterNames)
	c.requireState()
}

// A cluster that the release has restored keeps its indexes, and commands need members of both versions.
func TestServiceRestoredDirectories(t *testing.T) {
	needFounders(t)
	type stored struct {
		Peers []string
		Index uint64 // of the last command
	}
	lastIndex := func(m *server) uint64 { return getJSON[struct{ Commands uint64 }](m, "/status").Commands }
	forEach(t, "raft tendermint", func(t *testing.T, protocol string) {
		restoredAt := func(site recordingtest.Site, peers []string) *cluster {
			return clusterAt(t, site, peers, protocol, "retained", "-cluster", "second", "-restore", filepath.Join(site.Dir, "backup"))
		}
		site, want := recordingtest.Written(t, source, networkPorts, func(site recordingtest.Site) stored {
			first := newCluster(t, protocol, "retained")
			first.start(released(counters), first.members...)
			first.advance(pastSnapshot)
			writeFile(t, filepath.Join(site.Dir, "backup"), first.members[(pastSnapshot-1)%size].get("/backup"))
			stop(syscall.SIGTERM, first.members...)

			peers := initMembers(t, site)
			c := restoredAt(site, peers)
			c.sent.Store(pastSnapshot)
			c.start(released(counters), c.members...)
			c.advance(1)
			index := lastIndex(c.members[0])
			stop(syscall.SIGKILL, c.members[:size/2]...)
			stop(syscall.SIGTERM, c.members[size/2:]...)
			return stored{peers, index}
		})
		require.Greater(t, want.Index, uint64(1<<36), "the restore has raised the index")
		c := restoredAt(site, want.Peers)
		c.sent.Store(pastSnapshot + 1)
		c.start(current(counters), c.members[:size/2]...)
		c.start(oldest(counters), c.members[size/2:]...)
		c.requireState()
		for _, m := range c.members {
			require.Greater(t, lastIndex(m), want.Index, m.name)
			require.Less(t, lastIndex(m), want.Index+1000, m.name)
		}
	})
}
