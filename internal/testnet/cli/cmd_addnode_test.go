package cli

import (
	"context"
	"io"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/registry"
)

// whileUp calls f with the banner of an idle network.
func whileUp(t *testing.T, f func(banner string), args ...string) {
	ctx, interrupt := context.WithCancel(t.Context())
	out := newOutput()
	require.NoError(t, registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
		s.Go("up", func(context.Context) error {
			defer interrupt()
			return Run(ctx, cointest.App(), append([]string{"up", "--base-port", "0", "--dashboard-port", "0"}, args...), out, io.Discard)
		})
		defer interrupt()
		banner, err := out.await(ctx, `(?s).*try this`)
		if err == nil {
			f(banner[0])
		}
		return err
	}))
}

func TestAddedNodeDialsAllRunningNodes(t *testing.T) {
	long.SkipUnlessWide(t)
	t.Parallel()
	dir, _ := initFolders(t, 3, "--slot", "1h", "--transport", "quic")
	whileUp(t, func(banner string) {
		mustRun(t, "add-node", "--home", dir)
		c, err := home.ReadConfig(filepath.Join(dir, "node3"))
		require.NoError(t, err)
		require.ElementsMatch(t, regexp.MustCompile(`/ip4/\S+`).FindAllString(banner, -1), c.Peers)
		require.Equal(t, "tcp", c.Transport)
	}, "--data-dir", dir, "--transport", "tcp")
}
