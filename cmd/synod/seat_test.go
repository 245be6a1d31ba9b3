package main

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testport"
	"github.com/synodkit/synod/node/testnet"
)

func TestReadyWarnsOfALostSeat(t *testing.T) {
	t.Chdir(t.TempDir())
	port := testport.Reserve(t, 4)
	run(t, program(), fmt.Sprintf("init --out net --nodes 2 --slot 100ms --http-port %d --p2p-port %d", port, port+2))
	defer serveNode(t, 0)()
	defer serveNode(t, 1)()
	awaitFinal(t, port, 2)
	run(t, program(), fmt.Sprint("tx retire --home net --from alice --validator node1 --wait --node ", port))
	for i, want := range []bool{false, true} {
		require.Eventually(t, func() bool {
			var warnings strings.Builder
			err := testnet.Run(t.Context(), program(), []string{"ready", fmt.Sprint("--node=", port+i)}, io.Discard, &warnings)
			return err == nil && strings.Contains(warnings.String(), "warning: unseated") == want
		}, 2*time.Minute, 100*time.Millisecond)
	}
}
