package cli

import (
	"context"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/examples/coin"
	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/testport"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/p2p/mesh"
	"github.com/synodkit/synod/registry"
)

// askForLibp2p runs the node in a folder until its attachment has asked for the libp2p host.
func askForLibp2p(t *testing.T, dir string) error {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	answers := make(chan error, 1)
	a, err := app.New(core.Spec().Attach("guest", func(_ context.Context, s *registry.Scope, on spec.Attached[coin.State, coin.Transfer]) ([]mesh.Session, error) {
		_, err := on.Libp2p(s)
		answers <- err
		interrupt()
		return nil, nil
	}))
	require.NoError(t, err)
	require.NoError(t, Run(ctx, a, []string{"node", "--home", dir, "--listen", "/ip4/127.0.0.1/tcp/0", "--http", "127.0.0.1:0"}, io.Discard, io.Discard))
	require.Len(t, answers, 1)
	return <-answers
}

func TestOnlyAValidatorWithoutSentriesLendsItsLibp2pHost(t *testing.T) {
	sentry := mustRun(t, "genesis", "sentry", "--home", t.TempDir(), "--address", home.Loopback("tcp", testport.Reserve(t, 1)))
	hidden, out := t.TempDir(), t.TempDir()
	mustRun(t, "genesis", "prepare", "--home", hidden, "--sentry", strings.TrimSpace(sentry))
	dirs, files := prepared(t, "1")
	mustRun(t, assembling(out, files[0], filepath.Join(hidden, home.ValidatorFile))...)
	installed(t, dirs[0], out)
	installed(t, hidden, out)

	require.NoError(t, askForLibp2p(t, dirs[0]))
	require.ErrorContains(t, askForLibp2p(t, hidden), "it is a validator behind sentries")
}
