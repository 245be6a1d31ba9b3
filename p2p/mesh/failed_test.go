package mesh_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/mesh"
)

func TestOnlyFaultsAreLoggedAsErrors(t *testing.T) {
	for _, c := range []struct {
		err   error
		kind  string
		level slog.Level
	}{
		{fmt.Errorf("reading: %w", p2p.ErrGone), "ended", slog.LevelDebug},
		{&p2p.ResetError{Code: p2p.CodeShutdown, Remote: true}, "ended", slog.LevelDebug},
		{p2p.ErrProtocol, "unsupported", slog.LevelDebug},
		{&p2p.ResetError{Code: p2p.CodeViolation, Remote: true}, "failed", slog.LevelError},
		{&p2p.Violation{Kind: p2p.Truncated, Err: io.ErrUnexpectedEOF}, "violated", slog.LevelError},
		{errors.New("the disk is full"), "failed", slog.LevelError},
	} {
		f := mesh.Failed{Peer: "b", Protocol: "x", Err: c.err}
		require.Equal(t, c.level, f.Level(), c.err)
		require.Equal(t, fmt.Sprintf("b x: %s: %v", c.kind, c.err), f.String())
	}
	dial := mesh.Failed{Address: "b", Err: context.DeadlineExceeded}
	require.Equal(t, slog.LevelWarn, dial.Level())
	require.Equal(t, "b: unreached: context deadline exceeded", dial.String())
}
