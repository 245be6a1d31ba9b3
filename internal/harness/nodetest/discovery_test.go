package nodetest_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/governor"
)

// discoverThrough adds node 1, which dials the validator 0, and node 2, which knows only node 1.
func discoverThrough(c *cluster, change func(i int, cfg *config)) {
	c.Add()
	c.Add().Dial = []int{1}
	c.BeforeStart = func(i int, cfg *config) {
		if i > 0 {
			cfg.Targets = governor.Targets{Known: 100, Established: 4}
		}
		change(i, cfg)
	}
	c.Start(c.All()...)
	c.Sleep(10 * time.Second)
}

func follows(c *cluster, from, to int) bool {
	return slices.Contains(nodetest.Query(c, c.Node(from).Peers), nodetest.ID(to))
}

func TestPrivatePeerIsNotPassedOn(t *testing.T) {
	for _, private := range [][]p2p.PeerID{nil, {nodetest.ID(0)}} {
		require.NoError(t, simulate(1, nil, func(c *cluster) {
			discoverThrough(c, func(_ int, cfg *config) { cfg.PrivatePeers = private })
			require.Equal(c, private == nil, follows(c, 2, 0))
			c.Reach(3, 2)
		}))
	}
}

func TestRestartWithoutTheFirstPeer(t *testing.T) {
	for _, dir := range []string{"", t.TempDir()} {
		require.NoError(t, simulate(1, nil, func(c *cluster) {
			discoverThrough(c, func(i int, cfg *config) {
				if i == 2 {
					cfg.PeersDir = dir
				}
			})
			c.Stop(1, 2)
			c.Start(2)
			c.Sleep(2 * time.Second)
			require.Equal(c, dir != "", follows(c, 2, 0))

			c.Stop(0)
			c.Sleep(5 * time.Minute) // the governor has long given up
			c.Start(0)
			c.Sleep(20 * time.Second)
			require.Equal(c, dir != "", follows(c, 2, 0))
		}))
	}
}

func TestBrokenPeerFilesStopNothing(t *testing.T) {
	damaged := t.TempDir()
	file := filepath.Join(damaged, "peers.dialled")
	require.NoError(t, os.WriteFile(file, bytes.Repeat([]byte("\x00\xff /p2p/ /ip4/\n"), 200), 0o600))
	for _, dir := range []string{damaged, file} { // nobody can write below a file
		require.NoError(t, simulate(1, nil, func(c *cluster) {
			discoverThrough(c, func(i int, cfg *config) {
				if i == 2 {
					cfg.PeersDir = dir
				}
			})
			require.True(c, follows(c, 2, 0))
			c.Stop(1, 2)
			c.Start(2)
			c.Sleep(10 * time.Second)
			require.Equal(c, dir == damaged, follows(c, 2, 0))
		}))
	}
}
