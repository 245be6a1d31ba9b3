package handshake

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

// refusals returns what both sides report of a handshake that must be refused.
func refusals(t *testing.T, mine, theirs Config) (initiator, responder *RefusedError) {
	a, b := p2ptest.Pipe(t.Context())
	me, them, err := shake(t.Context(), mine, theirs, a, b)
	require.NoError(t, err)
	require.ErrorAs(t, me.err, &initiator)
	require.ErrorAs(t, them.err, &responder)
	return initiator, responder
}

func TestLargestConfigFitsTheMessages(t *testing.T) {
	largest, other := config(strings.Repeat("n", 64), "g"), config(strings.Repeat("n", 64), "g", 1)
	for i := range uint16(32) {
		largest.Versions = append(largest.Versions, 60000+i)
	}
	initiator, _ := refusals(t, largest, other)
	require.ErrorContains(t, initiator, `has versions "[1]"`)
	initiator, _ = refusals(t, other, largest)
	require.Equal(t, FieldVersion, initiator.Field)
	largest.Versions = append(largest.Versions, 65000)
	require.ErrorContains(t, largest.check(), "33 versions")
}

func TestConsensusNameIsHashedOnlyIfItCannotBeSent(t *testing.T) {
	longest, longer := strings.Repeat("x", 256), strings.Repeat("x", 257)
	hash := func(name string) string { return chain.HashOf([]byte(name)).String() }
	for name, sent := range map[string]string{longest: longest, longer: hash(longer), "\xff": hash("\xff")} {
		named, other := config("n", "g", 1), config("n", "g", 1)
		named.Consensus, other.Consensus = name, "other"
		_, responder := refusals(t, named, other)
		require.Equal(t, &RefusedError{"initiator", FieldConsensus, "other", sent}, responder)
		initiator, _ := refusals(t, other, named)
		require.Equal(t, &RefusedError{"responder", FieldConsensus, "other", sent}, initiator)
	}
}

func TestGenesisIsComparedBeforeVersionsAndConsensus(t *testing.T) {
	mine, theirs := config("n", "g", 1), config("n", "h", 2)
	mine.Consensus, theirs.Consensus = "a", "b"
	initiator, _ := refusals(t, mine, theirs)
	require.ErrorContains(t, initiator, "has genesis")
}

func TestHandshakeFailsUnlessThePeerEndsInOrder(t *testing.T) {
	cfg := config("n", "g", 1)
	cfg.Accepted = nil
	for _, c := range []struct {
		side  func(context.Context, p2p.Conn, Config) (uint16, error)
		comes []byte
	}{
		{Propose, p2ptest.FrameOf(&MsgAccept{Version: 1})},
		{Answer, p2ptest.FrameOf(&MsgPropose{Network: cfg.Network, Genesis: cfg.Genesis, Versions: cfg.Versions})},
	} {
		report := sim.Run(1, func(ctx context.Context) error {
			mine, theirs := p2ptest.Pipe(ctx)
			_, err := theirs.Write(c.comes)
			require.NoError(t, err)
			_, err = c.side(ctx, p2p.Conn{Stream: mine}, cfg)
			return err
		})
		require.ErrorIs(t, report.Err, os.ErrDeadlineExceeded)
	}
}

func TestVersionIsCheckedAfterTheConsensusToo(t *testing.T) {
	err := sim.Run(1, func(ctx context.Context) error {
		mine, theirs := p2ptest.Pipe(ctx)
		frames := slices.Concat(p2ptest.FrameOf(&MsgAskConsensus{}), p2ptest.FrameOf(&MsgAccept{Version: 7}))
		_, err := theirs.Write(frames)
		require.NoError(t, err)
		_, err = Propose(ctx, p2p.Conn{Stream: sipping{mine}}, config("n", "g", 1))
		return err
	}).Err
	require.ErrorContains(t, err, "version 7 accepted")
}

// sipping reads a byte at a time, so that a session does not see a message before its turn.
type sipping struct{ p2p.Stream }

func (s sipping) Read(p []byte) (int, error) { return s.Stream.Read(p[:1]) }

func TestAcceptedKeepsOtherPeersAndUndoesAFailedTransaction(t *testing.T) {
	ctx, set := t.Context(), NewAccepted()
	set.add(ctx, "initiator", 1)
	before := set.peers.Load(ctx)
	set.add(ctx, "other", 2)
	require.Len(t, before, 1, "a published map never changes")
	for _, end := range []error{ErrRefused, nil} {
		require.Equal(t, end, stm.Do(ctx, func(tx *stm.Tx) error {
			set.Forget(tx, "initiator")
			return end
		}))
		_, ok := accepted(ctx, set)
		require.Equal(t, end != nil, ok)
	}
	require.Equal(t, map[p2p.PeerID]uint16{"other": 2}, set.peers.Load(ctx))
}

func TestEachSideWaitsFiveSecondsForThePeersEnd(t *testing.T) {
	cfg := config("n", "g", 1)
	for received, side := range map[table.Message]func(context.Context, p2p.Conn, Config) (uint16, error){
		&MsgAccept{Version: 1}: Propose,
		&MsgPropose{Network: cfg.Network, Genesis: cfg.Genesis, Versions: cfg.Versions}: Answer,
	} {
		report := sim.Run(1, func(ctx context.Context) error {
			mine, theirs := p2ptest.Pipe(ctx)
			_, err := theirs.Write(p2ptest.FrameOf(received))
			require.NoError(t, err)
			_, err = side(ctx, p2p.Conn{Stream: mine}, cfg)
			return err
		})
		require.ErrorIs(t, report.Err, os.ErrDeadlineExceeded)
		require.Equal(t, 5*time.Second, report.Elapsed)
	}
}

func TestAcceptedHasThePeersLatestVersion(t *testing.T) {
	accepted := NewAccepted()
	for _, version := range []uint16{2, 1, 3} {
		accepted.add(t.Context(), "a", version)
		require.Equal(t, version, accepted.peers.Load(t.Context())["a"])
	}
}
