package main

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/service"
)

func TestAdminFlagAuthorizesOnlyItsKeys(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	adminDir := t.TempDir()
	id, err := service.Init(adminDir)
	require.NoError(t, err)
	protocol, err := protocols().Lookup("raft")
	require.NoError(t, err)
	c := &processCluster{t: t, protocol: protocol}
	p := c.newProcess()
	c.members = []*process{p}
	c.configure(p, "--admin", string(id))
	c.start(p)

	// Only an administrator learns that the change is invalid.
	for dir, want := range map[string]error{adminDir: service.ErrInvalid, t.TempDir(): service.ErrDenied} {
		client, err := service.Dial[struct{}, struct{}](ctx, nil, service.ClientConfig{Dir: dir, Peers: []string{p.address}})
		require.NoError(t, err)
		err = client.ChangeMembers(ctx, service.MemberChange{Remove: []service.ID{id}})
		require.NoError(t, client.Close(ctx))
		require.ErrorIs(t, err, want)
	}

	for _, bad := range []string{adminDir, p.address, string(id[1:])} {
		_, err := run(t, "serve", "--dir", t.TempDir(), "--http", "127.0.0.1:0", "--admin", bad)
		require.ErrorContains(t, err, `want an ID as "admin id" prints it`)
	}
}
