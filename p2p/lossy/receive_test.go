package lossy

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/topic"
)

func TestLossesAddUpAndTheLargestMessagePasses(t *testing.T) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		largest, hints := strings.Repeat("x", BytesMax), topic.New[[]byte](8)
		heard, err := hearing(ctx, hints, CreditsMax, func(ctx context.Context) error {
			return publish(ctx, hints, time.Second, largest+"x", largest+"x", largest, "next")
		})
		require.True(t, heard[0] == largest+" after 2 lost")
		require.Equal(t, []string{"next after 0 lost"}, heard[1:])
		return err
	}).Err)
	require.ErrorContains(t, Receive(t.Context(), p2p.Conn{}, CreditsMax+1, nil), "4097 credits")
}

func TestErrorOfTakeEndsTheSession(t *testing.T) {
	refusal := errors.New("refused")
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		mine, theirs := p2ptest.Pipe(ctx)
		_, err := theirs.Write(p2ptest.FrameOf(&MsgMessage{Body: []byte("hi")}))
		require.NoError(t, err)
		require.Equal(t, refusal, Receive(ctx, p2p.Conn{Stream: mine}, 2, func(*stm.Tx, topic.Item[[]byte]) error { return refusal }))
		_, err = io.ReadAll(theirs)
		require.ErrorAs(t, err, new(*p2p.ResetError))
		return nil
	}).Err)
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

// PROTOCOL.md states the limits of the rules, but not which number each of them reads.
func TestEachRuleReadsItsOwnField(t *testing.T) {
	p := Protocol()
	for want, m := range map[string]table.Message{
		"Credits is 4097":      &MsgGrant{Credits: CreditsMax + 1},
		"len(Body) is 65537":   &MsgMessage{Body: make([]byte, BytesMax+1)},
		"Missed is 2147483648": &MsgMessage{Missed: 1 << 31},
	} {
		require.ErrorContains(t, p.Apply([]uint64{1}, &p.Messages[m.Tag()], m), want)
	}
}
