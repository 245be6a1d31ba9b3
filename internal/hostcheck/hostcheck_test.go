package hostcheck_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/hostcheck"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestOnlyPrivateAndListedNamesAreAllowed(t *testing.T) {
	listed := []string{"Proxy.example:443"}
	for _, host := range []string{
		"", "localhost:7700", "node0", "192.0.2.1:7700", "[2001:db8::1]:7700", "proxy.EXAMPLE:80",
		"http.chain.svc", "http.chain.svc.cluster.local.:7700", "host.docker.internal", "a.localhost",
	} {
		require.True(t, hostcheck.Allows(host, listed), host)
	}
	for _, host := range []string{
		"page.example", "page.example.:7700", "page.example..", "a.proxy.example", "localhost.example", "192.0.2.1.example", "page.notlocal",
	} {
		require.False(t, hostcheck.Allows(host, listed), host)
	}
}
