package txsubmission

import (
	"context"
	"encoding/binary"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/protogen/gen"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/sim"
)

// PROTOCOL.md states every limit and rule of the table, so none of them changes unnoticed.
func TestGenerated(t *testing.T) {
	files, err := gen.Files(Protocol(), gen.Config{Package: "txsubmission", Unexported: true})
	require.NoError(t, errors.Join(err, gen.Check(".", files)))
}

func TestConfigDefaultsAndRanges(t *testing.T) {
	cfg := client(config(newPool())).cfg
	require.Equal(t, []int{256 << 10, 256 << 10}, []int{cfg.TxBytesMax, cfg.BytesMax})
	require.Equal(t, []time.Duration{2 * time.Second, time.Second}, []time.Duration{cfg.LeaseFor, cfg.PauseMax})
	for sizes, ok := range map[[2]int]bool{{1, 1}: true, {-1, 1}: false, {1, RequestBytesMax + 1}: false} {
		cfg.TxBytesMax, cfg.BytesMax = sizes[0], sizes[1]
		_, err := NewClient(cfg)
		require.Equal(t, ok, err == nil, sizes)
	}
}

// The peer sends only the head of a frame, with a tag that no message has.
func TestEachSideHasAFrameLimit(t *testing.T) {
	c, src := client(config(newPool())), newPool()
	const bytesMax = 64 << 10
	for name, side := range map[string]struct {
		run   responder
		state table.StateID
	}{
		"Pull":  {c.Pull, stateIDsWait},
		"Serve": {serving(src), stateIdle},
	} {
		for size, want := range map[uint32]p2p.ViolationKind{bytesMax: p2p.WrongTag, bytesMax + 1: p2p.Oversize} {
			simulate(t, func(ctx context.Context) {
				mine, theirs := p2ptest.Pipe(ctx)
				_, err := theirs.Write(append(binary.BigEndian.AppendUint32(nil, size), 99))
				require.NoError(t, err)
				require.NoError(t, violates(side.run(ctx, p2p.Conn{Stream: mine}), want, side.state), name)
			})
		}
	}
}

func TestServeWaitsFiveSecondsForThePeersEnd(t *testing.T) {
	report := sim.Run(1, func(ctx context.Context) error {
		mine, theirs := p2ptest.Pipe(ctx)
		_, err := theirs.Write(p2ptest.FrameOf(&MsgDone{}))
		return errors.Join(err, Serve(ctx, p2p.Conn{Stream: mine}, nil))
	})
	require.ErrorIs(t, report.Err, os.ErrDeadlineExceeded)
	require.Equal(t, 5*time.Second, report.Elapsed)
}
