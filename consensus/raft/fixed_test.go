package raft

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/store"
)

func TestFixedProtocolContinuesFromItsSnapshotAndLog(t *testing.T) {
	hostedWith(t, FixedProtocol(), false, func(c *hostedCluster, leader *hostedNode, others []*hostedNode) {
		leader.write(25)
		n := others[0]
		n.reaches(leader)
		n.restores = 0
		n.stop().start().reaches(leader)
		c.Equal(1, n.restores)
		leader.write(1)
		n.reaches(leader)
		c.Equal(leader.state, n.state)

		status := leader.status()
		c.True(status.Members[status.Leader].ID == leader.id && status.Voting && status.Height == leader.state.Index, "%+v", status)
		c.ErrorIs(leader.change(host.MemberChange{}), errors.ErrUnsupported)
		c.Error(leader.replica.Run(c.ctx), "it is running")
	})
}

func TestFixedProtocolRejectsSettingsThatCannotWork(t *testing.T) {
	for text, change := range map[string]func(*host.Config){
		"Pace.First is 300ns":          func(c *host.Config) { c.Pace.First = 300 },
		"Log.Heartbeat is 50ns":        func(c *host.Config) { c.Log.Heartbeat = 50 },
		"Log.Heartbeat is 1s":          func(c *host.Config) { c.Log.Heartbeat = time.Second },
		"Log.Lease is 1s":              func(c *host.Config) { c.Log.Lease = time.Second },
		"Log.CommandBytes is 16777217": func(c *host.Config) { c.Log.CommandBytes = 16<<20 + 1 },
		"Log.Machine is missing":       func(c *host.Config) { c.Log.Machine = nil },
		"Store is missing":             func(c *host.Config) { c.Store = nil },
		"it must include Self":         func(c *host.Config) { c.Self = "b" },
		"Log.Members has 65 members":   func(c *host.Config) { c.Log.Members = append(c.Log.Members, make([]host.LogMember, ServersMax)...) },
	} {
		c := host.Config{Self: "a", Store: store.NewMemory(), Log: host.LogConfig{Machine: new(testServer), Members: []host.LogMember{member("a")}}}
		change(&c)
		_, err := FixedProtocol().New(c)
		require.ErrorIs(t, err, host.ErrConfig)
		require.ErrorContains(t, err, text)
	}
}
