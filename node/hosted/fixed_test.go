package hosted_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/host/replog"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/rule"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node/hosted"
	"github.com/synodkit/synod/store"
)

func TestChangedRaftIsNeverReplaced(t *testing.T) {
	tables := 0
	ownTable, ownHook := raft.Protocol(), raft.Protocol()
	ownTable.Table = func(s replog.Setup) rule.Table[*raft.Server] { tables++; return raft.Protocol().Table(s) }
	ownHook.Recover = func(*rule.Tx, *raft.Server, host.Recovery) error { return nil }
	ownState := host.LogFamily[int]{Name: "raft", Fixed: raft.FixedProtocol()}
	for _, p := range []host.Protocol{ownTable, &ownTable, ownHook, ownState} {
		_, err := hosted.New(p, hosted.Config{Genesis: nodetest.Genesis(time.Unix(1e9, 0), 1), Key: key(0), Store: store.NewMemory()})
		require.ErrorIs(t, err, host.ErrConfig)
		require.ErrorContains(t, err, "set Fixed to nil")
	}

	ownTable.Fixed = nil
	simulate(t, "raft", func(c *cluster) {
		tables = 0
		c.BeforeStart = func(i int, cfg *config) {
			var err error
			cfg.Engine, err = hosted.New(ownTable, hosted.Config{Genesis: c.Genesis, Key: key(i), Store: cfg.Store})
			c.NoError(err)
		}
		c.Start(0, 1, 2)
		c.Reach(1, 0, 1, 2)
		c.Equal(3, tables)
	})
}
