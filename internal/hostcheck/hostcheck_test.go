package hostcheck_test

import (
	"net/http"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/hostcheck"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func request(host, path string) *http.Request {
	return &http.Request{Host: host, URL: &url.URL{Path: path}}
}

func TestOnlyPrivateAndListedNamesAreAllowed(t *testing.T) {
	listed := []string{"Proxy.example:443"}
	for _, host := range []string{
		"", "localhost:7700", "node0", "192.0.2.1:7700", "[2001:db8::1]:7700", "proxy.EXAMPLE:80", "proxy.example.",
		"http.chain.svc", "http.chain.svc.cluster.local.:7700", "host.docker.internal", "a.localhost",
	} {
		require.NoError(t, hostcheck.Check(request(host, "/status"), listed), host)
	}
	for _, host := range []string{
		"page.example", "page.example.:7700", "page.example..", "a.proxy.example", "localhost.example", "192.0.2.1.example", "page.notlocal",
	} {
		require.ErrorContains(t, hostcheck.Check(request(host, "/status"), listed), "--http-host", host)
	}
}

func TestOnlyProbesMaySendAnyHost(t *testing.T) {
	for _, path := range []string{"/health", "/ready", "/metrics"} {
		require.NoError(t, hostcheck.Check(request("page.example:7700", path), nil), path)
	}
	for _, path := range []string{"", "/", "/status", "/health/", "/health/../chain", "/app/metrics"} {
		require.ErrorContains(t, hostcheck.Check(request("page.example:7700", path), nil), `"page.example"`, path)
	}
}
