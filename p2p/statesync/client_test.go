package statesync

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/sim"
)

// fetched returns what Fetch returns in a simulation.
func fetched(t *testing.T, cfg Config, serve server) (ended error) {
	require.NoError(t, sim.Run(1, func(ctx context.Context) error {
		_, ended, _ = fetching(ctx, cfg, serve)
		return nil
	}).Err)
	return ended
}

// offering is a peer that offers a state of a size, and sends these messages of it.
func offering(bytes uint64, then ...table.Message) server {
	return dictate(append([]table.Message{&MsgSnapshot{After: blocks(1)[0]}, &MsgState{Bytes: bytes}}, then...)...)
}

// using returns a Config whose Use is f.
func using(f func(state io.Reader) error) Config {
	return Config{Use: func(_ context.Context, s chain.Snapshot) error { return f(s.State) }}
}

func refusing() Config { return using(func(io.Reader) error { return errWrong }) }

func TestUseGetsTheSnapshotAsItWasServed(t *testing.T) {
	all, state := blocks(4), []byte("all accounts")
	cfg := Config{Depth: 2, Use: func(_ context.Context, s chain.Snapshot) error {
		require.Equal(t, all[0].Bytes(), s.After.Bytes())
		require.Len(t, s.Headers, 2)
		for i, h := range s.Headers {
			require.Equal(t, all[i+1].Header.Hash(), h.Hash())
		}
		require.EqualValues(t, len(state), s.Bytes)
		return iotest.TestReader(s.State, state)
	}}
	require.NoError(t, fetched(t, cfg, serving(source{all, state})))
}

func TestStateMayBeAsLargeAsBytesMax(t *testing.T) {
	for bytesMax, largest := range map[uint64]uint64{0: 1 << 30, 5: 5} {
		cfg := refusing()
		cfg.BytesMax = bytesMax
		require.ErrorIs(t, fetched(t, cfg, offering(largest)), errWrong)
		ended := fetched(t, cfg, offering(largest+1))
		require.ErrorIs(t, ended, ErrTooLarge)
		require.ErrorIs(t, ended, p2p.ErrUnproven, "the peer cannot know the limit")
	}
}

func TestWhoIsBlamed(t *testing.T) {
	always := func(error) bool { return true }
	blaming := refusing()
	blaming.Blame = always
	require.ErrorIs(t, fetched(t, blaming, offering(5)), p2p.ErrUnproven, "the peer may encode states differently")

	var v *p2p.Violation
	ended := fetched(t, Config{Depth: 1, BytesMax: 4}, offering(5))
	require.ErrorAs(t, ended, &v, "a header is missing")
	require.NotErrorIs(t, ended, p2p.ErrUnproven)
	require.NotErrorIs(t, ended, ErrTooLarge)

	require.NoError(t, fetched(t, Config{Blame: always}, serving(source{blocks(1), []byte("state")})))
	ended = fetched(t, Config{Blame: always}, serving(vanishing{source{blocks(1), []byte("state")}}))
	require.Error(t, ended)
	require.NotErrorAs(t, ended, &v, "Use has failed because the transfer did")
}

func TestCancelledCheckBlamesNobody(t *testing.T) {
	for _, at := range []chain.BlockNo{100, 101} {
		require.NoError(t, sim.Run(1, func(ctx context.Context) error {
			ctx, cancel := env.WithCancel(ctx)
			defer cancel()
			_, ended, _ := fetching(ctx, Config{Depth: 1, Check: func(_ context.Context, h *chain.Header) error {
				if h.BlockNo() < at {
					return nil
				}
				cancel()
				return errWrong
			}}, serving(source{blocks(2), nil}))
			require.Equal(t, errWrong, ended)
			return nil
		}).Err)
	}
}

func TestUseCannotHideAnIncompleteState(t *testing.T) {
	chunk := &MsgChunk{Part: []byte("state")}
	oneByte := using(func(state io.Reader) error {
		_, err := state.Read(make([]byte, 1))
		return err
	})
	require.ErrorContains(t, fetched(t, oneByte, offering(5, chunk, &MsgEnd{})), "has not read all")

	var first, second error
	careless := using(func(state io.Reader) error {
		_, first = io.ReadAll(state)
		_, second = io.ReadAll(state)
		return nil
	})
	ended := fetched(t, careless, offering(6, chunk, &MsgEnd{}))
	require.ErrorContains(t, ended, "ends 1 bytes early")
	require.Equal(t, []error{ended, ended}, []error{first, second})

	var v *p2p.Violation
	require.ErrorAs(t, fetched(t, Config{}, offering(5, chunk)), &v, "End is missing")
	require.Equal(t, p2p.Timeout, v.Kind)
}

// A state may take a minute, and a second for each 256 KiB. Headers may take another minute.
func TestTimeLimits(t *testing.T) {
	const depth = 3 * (256 << 10) / chain.HeaderBytesMax
	for _, late := range []time.Duration{0, 1} {
		want := errWrong
		if late > 0 {
			want = ErrSlow
		}
		cfg := Config{Use: func(ctx context.Context, s chain.Snapshot) error {
			require.NoError(t, env.Sleep(ctx, time.Minute+10*time.Second+late))
			_, err := s.State.Read(make([]byte, 1))
			return errors.Join(err, errWrong)
		}}
		require.Equal(t, late > 0, errors.Is(fetched(t, cfg, offering(10*256<<10, &MsgChunk{Part: []byte{1}})), ErrSlow))

		cfg = refusing()
		cfg.Depth = depth
		var began time.Time
		cfg.Check = func(ctx context.Context, h *chain.Header) error {
			switch h.BlockNo() {
			case 100:
				began = env.Now(ctx)
			case 100 + depth:
				return env.Sleep(ctx, began.Add(2*time.Minute+3*time.Second+late).Sub(env.Now(ctx)))
			}
			return nil
		}
		says := []table.Message{&MsgSnapshot{After: blocks(1)[0]}}
		for _, b := range blocks(depth + 1)[1:] {
			says = append(says, &MsgHeader{Header: b.Header})
		}
		require.ErrorIs(t, fetched(t, cfg, dictate(append(says, &MsgState{})...)), want)
	}
}

func TestDepthRange(t *testing.T) {
	none := serving(source{})
	require.ErrorIs(t, fetched(t, Config{Depth: 65_536}, none), ErrNone)
	require.ErrorContains(t, fetched(t, Config{Depth: 65_537}, none), "Config.Depth")
	require.ErrorContains(t, fetched(t, Config{Depth: -1}, none), "Config.Depth")
}

func TestParseRefuses(t *testing.T) {
	p2ptest.Refused(t, Protocol(), map[string]table.Message{
		"too deep":       &MsgGetSnapshot{Depth: DepthMax + 1},
		"an empty chunk": &MsgChunk{Part: []byte{}},
		"a large chunk":  &MsgChunk{Part: make([]byte, ChunkBytesMax+1)},
	})
	null := []byte{0x81, 0xf6}
	require.Error(t, new(MsgSnapshot).ParseFrom(null))
	require.Error(t, new(MsgHeader).ParseFrom(null))
}
