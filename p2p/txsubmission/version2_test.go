package txsubmission

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/sim/simnet"
	"github.com/synodkit/synod/stm"
)

// numbered is an endless source of transactions of 150 bytes, numbered from 1, and the sink that pulls them.
type numbered struct {
	isKnown, isRefused, isMissing func(number int) bool // nil: none is

	numbers   map[chain.Hash]int
	announced int
	verified  int // the last number that VerifyBatch saw
	accepted  []int
	refused   int
	batchMax  int
}

func (e *numbered) raw(number int) []byte { return transaction(number, 0, 150) }

func numberOf(raw []byte) int { return int(binary.BigEndian.Uint32(raw)) }

func (e *numbered) After(_ *stm.Tx, ticket uint64) (uint64, chain.Hash, int, bool) {
	number := int(ticket) + 1
	id := chain.HashOf(e.raw(number))
	e.numbers[id], e.announced = number, max(e.announced, number)
	return ticket + 1, id, 150, true
}

func (e *numbered) Urgent(*stm.Tx, uint64) bool { return true }

func (e *numbered) Bytes(_ *stm.Tx, id chain.Hash) ([]byte, bool) {
	return e.raw(e.numbers[id]), e.isMissing == nil || !e.isMissing(e.numbers[id])
}

func (e *numbered) Has(_ *stm.Tx, id chain.Hash) bool {
	return e.isKnown != nil && e.isKnown(e.numbers[id])
}

func (e *numbered) Room(*stm.Tx, int) bool { return true }

func (e *numbered) VerifyBatch(raws [][]byte) {
	if len(raws) > 0 {
		e.verified, e.batchMax = numberOf(raws[len(raws)-1]), max(e.batchMax, len(raws))
	}
}

func (e *numbered) Offer(_ context.Context, raw []byte) error {
	switch number := numberOf(raw); {
	case number > e.verified:
		return errMalformed
	case e.isRefused != nil && e.isRefused(number):
		e.refused++
		return errRefused
	default:
		e.accepted = append(e.accepted, number)
		return nil
	}
}

// pullFor runs one session for 5 s, with 100 ms per round trip. A bandwidth of 0 is unlimited.
func (e numbered) pullFor(t *testing.T, v version, bytesPerSecond int) *numbered {
	e.numbers = map[chain.Hash]int{}
	cfg := config(nil)
	cfg.Sink = func(p2p.PeerID) Sink { return &e }
	c := client(cfg)
	pull, serve := c.Pull, ServeRepeating
	if v == version2 {
		pull, serve = c.PullV2, ServeV2
	}
	r := sim.Run(1, func(ctx context.Context) error {
		return registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
			link := simnet.Config{Latency: 50 * time.Millisecond, BytesPerSecond: bytesPerSecond, WindowBytes: 256 << 10}
			a, b := simnet.NewLink(ctx, link).Pipe()
			s.Go("server", func(ctx context.Context) error { return serve(ctx, p2p.Conn{Peer: "client", Stream: b}, &e) })
			s.Go("client", func(ctx context.Context) error { return pull(ctx, p2p.Conn{Peer: "server", Stream: a}) })
			return errors.Join(env.Sleep(ctx, 5*time.Second), errEnough)
		})
	})
	require.ErrorIs(t, r.Err, errEnough)
	require.NotErrorIs(t, r.Err, errMalformed, "a transaction was offered before VerifyBatch saw it")
	require.True(t, slices.IsSorted(e.accepted))
	return &e
}

func TestVersion2UsesALongLink(t *testing.T) {
	v1, v2 := numbered{}.pullFor(t, version1, 0), numbered{}.pullFor(t, version2, 0)
	t.Logf("%d and %d transactions", len(v1.accepted), len(v2.accepted))
	require.Greater(t, len(v2.accepted), 13*len(v1.accepted))
	require.Equal(t, len(v2.accepted), v2.accepted[len(v2.accepted)-1], "none is left out")
	require.Equal(t, verifyMax, v2.batchMax)
}

func TestVersion2LeavesRoomOnASlowLink(t *testing.T) {
	const bandwidth = 500_000
	v1, v2 := numbered{}.pullFor(t, version1, bandwidth), numbered{}.pullFor(t, version2, bandwidth)
	require.Greater(t, len(v2.accepted), len(v1.accepted)*5/4)
	require.Less(t, len(v2.accepted)*150, 5*bandwidth/3)
}

func TestVersion2GivesAUselessPeerNoMore(t *testing.T) {
	for name, e := range map[string]numbered{
		"all refused":  {isRefused: func(int) bool { return true }},
		"half refused": {isRefused: func(n int) bool { return n%2 == 0 }},
		"all known":    {isKnown: func(int) bool { return true }},
		"mostly known": {isKnown: func(n int) bool { return n%8 != 0 }},
	} {
		t.Run(name, func(t *testing.T) {
			v1, v2 := e.pullFor(t, version1, 0), e.pullFor(t, version2, 0)
			require.Positive(t, v1.announced)
			require.InEpsilon(t, v1.announced, v2.announced, 0.05)
		})
	}
}

func TestVersion2ShrinksWhenAPeerTurnsUseless(t *testing.T) {
	const useful = 1984 // windows of 64 to 1024
	e := numbered{isRefused: func(n int) bool { return n > useful }}.pullFor(t, version2, 0)
	require.Len(t, e.accepted, useful)
	require.GreaterOrEqual(t, e.refused, WindowMaxV2)
	require.LessOrEqual(t, e.refused, WindowMaxV2+5*WindowMax, "then one small window for each pause of 1 s")
}

func TestVersion2PausesForAPeerThatWithholdsTransactions(t *testing.T) {
	const useful = 1984
	e := numbered{isMissing: func(n int) bool { return n > useful }}.pullFor(t, version2, 0)
	honest := numbered{}.pullFor(t, version2, 0)
	require.Len(t, e.accepted, useful)
	require.Less(t, e.announced-useful, honest.announced/2)
}

func TestWindowRecoversOnASlowerRoute(t *testing.T) {
	w, now := newWindow(version2), time.Unix(1, 0)
	run := func(roundTrip, length time.Duration) int {
		for end := now.Add(length); now.Before(end); now = now.Add(roundTrip) {
			for range w.size() {
				w.accepted()
			}
			w.replied(now, now.Add(roundTrip))
		}
		return w.size()
	}
	require.Equal(t, WindowMaxV2, run(20*time.Millisecond, time.Second))
	require.Equal(t, WindowMax, run(200*time.Millisecond, fastestPeriod))
	require.Equal(t, WindowMaxV2, run(200*time.Millisecond, fastestPeriod+5*time.Second))
}

// A window that has shrunk below the pending IDs has no room to ask for more.
func TestNoRequestForIDsWhileTheWindowIsOverfull(t *testing.T) {
	p := pull{window: newWindow(version2), settled: 500, pending: make([]Announced, 500)}
	require.False(t, p.short())
	p.pending = p.pending[:WindowMax/2]
	require.True(t, p.short())
}

func TestVersion2Hostile(t *testing.T) {
	all := samples()
	for _, m := range all {
		withVersion2(m)
	}
	p2ptest.HostileSuite(t, ProtocolV2(), all...)
}

func TestVersion2Limits(t *testing.T) {
	largest := func(n int) map[table.StateID][]table.Message {
		return map[table.StateID][]table.Message{
			StateIdle: {
				&MsgAwaitIDs{Max: uint16(n)}, &MsgRequestIDs{Ack: uint16(n), Max: 1}, &MsgRequestTxs{IDs: make([]chain.Hash, n)},
			},
			StateIDsWait: {&MsgReplyIDs{IDs: slices.Repeat([]Announced{{Bytes: TxBytesMax}}, n)}},
			StateTxs:     {&MsgReplyTxs{Txs: slices.Repeat([][]byte{make([]byte, RequestBytesMax/WindowMaxV2)}, n)}},
		}
	}
	for state, messages := range largest(WindowMaxV2) {
		for i, m := range messages {
			p2ptest.Fits(t, ProtocolV2(), m, state)
			require.NoError(t, p2ptest.Parse(ProtocolV2(), m))
			require.ErrorContains(t, p2ptest.Parse(Protocol(), m), "64")
			require.ErrorContains(t, p2ptest.Parse(ProtocolV2(), largest(WindowMaxV2 + 1)[state][i]), "1025")
		}
	}
}
