package main

import (
	"context"
	"encoding/json"
	"log"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/consensus/kraft"
	"github.com/synodkit/synod/consensus/raft"
	"github.com/synodkit/synod/consensus/tendermint"
	"github.com/synodkit/synod/consensus/zab"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/service"
)

const (
	childVariable = "LOCKS_TEST_MEMBER"
	timeout       = 200 * time.Millisecond
)

// settings are what a child process gets.
type settings struct {
	Dir, Protocol string
	Peers         []string
	Build         uint64
}

func TestMain(m *testing.M) {
	var s settings
	if json.Unmarshal([]byte(os.Getenv(childVariable)), &s) != nil {
		registrytest.NoLeaks(m)
		return
	}
	protocols := map[string]host.Protocol{"raft": raft.Protocol(), "zab": zab.Protocol(), "kraft": kraft.Protocol(), "tendermint": tendermint.Protocol()}
	log.Fatal(run(context.Background(), service.Config{
		Dir: s.Dir, Peers: s.Peers, Version: s.Build, Protocol: protocols[s.Protocol], Timeout: timeout,
		Authorize: func(service.ID) service.Access { return service.WriteAccess },
		Tune:      func(c *host.Config) { c.SnapshotEvery, c.Keep, c.Log.SnapshotEvery, c.Log.Trailing = 10, 10, 10, 1 },
	}))
}

func TestLeaseExpires(t *testing.T) {
	m := newLocks()
	for second, want := range []uint64{1, 1, 3} {
		ctx := service.ApplyContext(t.Context(), 2, time.Unix(int64(second), 0))
		l, err := m.Apply(ctx, uint64(second+1), command{Owner: "a", TTL: 2 * time.Second})
		require.NoError(t, err)
		require.Equal(t, want, l.Token)
	}
}
