package main

import (
	"context"
	"net/http"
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
	p := startSome(t, 1, 1, "--admin", string(id)).members[0]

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

// startSome starts some of the founders of a Raft cluster.
func startSome(t *testing.T, founders, running int, flags ...string) *processCluster {
	protocol, err := protocols().Lookup("raft")
	require.NoError(t, err)
	c := &processCluster{t: t, protocol: protocol, client: &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}}
	for range founders {
		c.members = append(c.members, c.newProcess())
	}
	for _, p := range c.members[:running] {
		c.configure(p, flags...)
		c.start(p)
	}
	return c
}

func TestOnlyProbesAreServedUnderAForeignHost(t *testing.T) {
	c := startSome(t, 1, 1, "--http-host", "kv.example")
	c.insist(c.members, "PUT", "/kv/secret", "1234", new(result))
	status := func(host, method, path string) int {
		request, err := http.NewRequestWithContext(t.Context(), method, "http://"+c.members[0].http+path, nil)
		require.NoError(t, err)
		request.Host = host
		response, err := c.client.Do(request)
		require.NoError(t, err)
		require.NoError(t, response.Body.Close())
		return response.StatusCode
	}
	for _, route := range [][2]string{
		{"GET", "/kv/secret"}, {"PUT", "/kv/secret"}, {"GET", "/backup"}, {"POST", "/fence?cluster=default"}, {"GET", "/health/../kv/secret"},
	} {
		require.Equal(t, http.StatusForbidden, status("page.example", route[0], route[1]), route)
	}
	for _, path := range []string{"/health", "/metrics"} {
		require.Equal(t, http.StatusOK, status("page.example", "GET", path), path)
	}
	for _, host := range []string{"kv.example:443", "localhost", "kv-0.kv.svc"} {
		require.Equal(t, http.StatusOK, status(host, "GET", "/kv/secret"), host)
	}

	_, err := run(t, "serve", "--dir", t.TempDir(), "--http", "127.0.0.1:0", "--http-host", "https://kv.example")
	require.ErrorContains(t, err, "want a host name")
}

func TestFounderThatNeverRunsCanBeRemoved(t *testing.T) {
	c := startSome(t, 3, 2)
	running, absent := c.members[:2], c.members[2]
	c.insist(running, "DELETE", "/members/"+string(absent.id), "", new([]service.Member))
	c.insist(running, "PUT", "/kv/k", "v", new(result))
}
