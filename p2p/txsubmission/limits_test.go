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
	files, err := gen.Files(Protocol(), gen.Config{Package: "txsubmission"})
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

func TestVersion2IsNamedSo(t *testing.T) {
	require.EqualValues(t, 2, ProtocolV2().Version)
	require.Equal(t, Protocol().Name, ProtocolV2().Name)
}

// The peer sends only the head of a frame, with a tag that no message has.
func TestEachSideHasTheFrameLimitOfItsVersion(t *testing.T) {
	c, src := client(config(newPool())), newPool()
	with := func(serve serveFunc) responder {
		return func(ctx context.Context, conn p2p.Conn) error { return serve(ctx, conn, src) }
	}
	for name, side := range map[string]struct {
		run      responder
		state    table.StateID
		bytesMax uint32
	}{
		"Pull":           {c.Pull, StateIDsWait, 4 << 10},
		"PullV2":         {c.PullV2, StateIDsWait, 64 << 10},
		"Serve":          {with(Serve), StateIdle, 4 << 10},
		"ServeRepeating": {with(ServeRepeating), StateIdle, 4 << 10},
		"ServeV2":        {with(ServeV2), StateIdle, 64 << 10},
	} {
		for size, want := range map[uint32]p2p.ViolationKind{side.bytesMax: p2p.WrongTag, side.bytesMax + 1: p2p.Oversize} {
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
