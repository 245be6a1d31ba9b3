package statesync

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/sim"
)

// A state of any length arrives as it was, with the headers asked for, and both sides end in order.
func TestFetch(t *testing.T) {
	for _, size := range []int{0, 1, ChunkBytesMax, 2*ChunkBytesMax + 7} {
		state := bytes.Repeat([]byte{7, 8, 9}, size/3+1)[:size]
		inBoth(t, func(ctx context.Context) error {
			checked, headers := 0, 0
			var got []byte
			_, ended, served := fetching(ctx, Config{
				Depth: 5,
				Check: func(context.Context, *chain.Header) error { checked++; return nil },
				Use: func(_ context.Context, s chain.Snapshot) (err error) {
					headers = len(s.Headers)
					got, err = io.ReadAll(s.State)
					return err
				},
			}, serving(source{blocks(9), state}))
			if !bytes.Equal(got, state) || checked != 6 || headers != 5 {
				return fmt.Errorf("%d bytes, %d headers checked, %d given", len(got), checked, headers)
			}
			return errors.Join(ended, served)
		})
	}
}

// A peer without such a snapshot is no liar.
func TestNone(t *testing.T) {
	inBoth(t, func(ctx context.Context) error {
		_, ended, served := fetching(ctx, Config{Depth: 9}, serving(source{blocks(9), nil}))
		var v *p2p.Violation
		if !errors.Is(ended, ErrNone) || errors.As(ended, &v) {
			return fmt.Errorf("ended by %w", ended)
		}
		return served
	})
}

var errWrong = errors.New("wrong")

// TestLiars: each lie ends the session as a violation, before what comes after it costs anything.
func TestLiars(t *testing.T) {
	all := blocks(4)
	snap, header := &MsgSnapshot{After: all[0]}, func(i int) table.Message { return &MsgHeader{Header: all[i].Header} }
	chunk := &MsgChunk{Part: []byte("state")}
	bad := func(i int) func(context.Context, *chain.Header) error {
		return func(_ context.Context, h *chain.Header) error {
			if h == all[i].Header || h.Hash() == all[i].Header.Hash() {
				return errWrong
			}
			return nil
		}
	}
	for name, c := range map[string]struct {
		cfg  Config
		says []table.Message
	}{
		"a snapshot's header that is refused": {Config{Check: bad(0)}, []table.Message{snap}},
		"a header that is refused":            {Config{Check: bad(2)}, []table.Message{snap, header(1), header(2)}},
		"a header that does not follow":       {Config{}, []table.Message{snap, header(2)}},
		"too few headers":                     {Config{}, []table.Message{snap, header(1), &MsgState{Bytes: 5}}},
		"too many headers":                    {Config{}, []table.Message{snap, header(1), header(2), header(3)}},
		"a state that is too large":           {Config{BytesMax: 4}, []table.Message{snap, header(1), header(2), &MsgState{Bytes: 5}}},
		"a state cut short":                   {Config{}, []table.Message{snap, header(1), header(2), &MsgState{Bytes: 6}, chunk, &MsgEnd{}}},
		"a longer state":                      {Config{}, []table.Message{snap, header(1), header(2), &MsgState{Bytes: 4}, chunk}},
		"a state with more after it":          {Config{}, []table.Message{snap, header(1), header(2), &MsgState{Bytes: 5}, chunk, chunk}},
		"a state that Use blames": {Config{
			Use:   func(_ context.Context, s chain.Snapshot) error { return errWrong },
			Blame: func(err error) bool { return errors.Is(err, errWrong) },
		}, []table.Message{snap, header(1), header(2), &MsgState{Bytes: 5}}},
	} {
		t.Run(name, func(t *testing.T) {
			c.cfg.Depth = 2
			r := sim.Run(1, func(ctx context.Context) error {
				_, ended, _ := fetching(ctx, c.cfg, dictate(c.says...))
				var v *p2p.Violation
				if !errors.As(ended, &v) || v.Kind != p2p.Invalid {
					return fmt.Errorf("ended by %w", ended)
				}
				return nil
			})
			require.NoError(t, r.Err)
			require.Less(t, r.Elapsed, answerLimit, "noticed by what it is, not by a limit")
		})
	}
}

// A peer that drips is given up: each part comes within its limit, the state does not.
func TestSlow(t *testing.T) {
	r := sim.Run(1, func(ctx context.Context) error {
		all := blocks(1)
		_, ended, _ := fetching(ctx, Config{}, func(ctx context.Context, c p2p.Conn) error {
			s := p2p.NewSession(ctx, Protocol(), table.Responder, c)
			_, err := s.Recv()
			for _, m := range []table.Message{&MsgSnapshot{After: all[0]}, &MsgState{Bytes: 10 << 20}} {
				err = errors.Join(err, s.Send(m))
			}
			for err == nil {
				err = s.Send(&MsgChunk{Part: []byte("x")})
				if err == nil {
					_, err = p2p.Wait(ctx, s, env.Time)
				}
				if err == nil {
					err = env.Sleep(ctx, 10*time.Second)
				}
			}
			return err
		})
		var v *p2p.Violation
		if !errors.Is(ended, ErrSlow) || errors.As(ended, &v) {
			return fmt.Errorf("ended by %w", ended)
		}
		return nil
	})
	require.NoError(t, r.Err)
	require.Less(t, r.Elapsed, 3*answerLimit)
}

func TestSlowHeaders(t *testing.T) {
	r := sim.Run(1, func(ctx context.Context) error {
		all := blocks(101)
		_, ended, _ := fetching(ctx, Config{Depth: 100}, func(ctx context.Context, c p2p.Conn) error {
			s := p2p.NewSession(ctx, Protocol(), table.Responder, c)
			_, err := s.Recv()
			err = errors.Join(err, s.Send(&MsgSnapshot{After: all[0]}))
			for i := 1; i < len(all) && err == nil; i++ {
				err = errors.Join(s.Send(&MsgHeader{Header: all[i].Header}), s.Flush(), env.Sleep(ctx, 50*time.Second))
			}
			return err
		})
		require.ErrorIs(t, ended, ErrSlow)
		return nil
	})
	require.NoError(t, r.Err)
	require.Less(t, r.Elapsed, 6*answerLimit)
}

// vanishing is a snapshot that goes while it is read.
type vanishing struct{ source }

func (v vanishing) OpenSnapshot(ctx context.Context, depth int) (chain.Snapshot, error) {
	s, err := v.source.OpenSnapshot(ctx, depth)
	s.Bytes++
	return s, err
}

// A snapshot that goes while it is sent is nobody's fault, and never passed off as whole.
func TestSnapshotGoes(t *testing.T) {
	inBoth(t, func(ctx context.Context) error {
		_, ended, _ := fetching(ctx, Config{}, serving(vanishing{source{blocks(1), []byte("state")}}))
		var v *p2p.Violation
		if ended == nil || errors.As(ended, &v) {
			return fmt.Errorf("ended by %w", ended)
		}
		return nil
	})
}

// What Use does wrong by itself is not the peer's fault.
func TestUseFails(t *testing.T) {
	for _, err := range []error{errWrong, nil} { // nil: it has read nothing
		inBoth(t, func(ctx context.Context) error {
			_, ended, _ := fetching(ctx, Config{Use: func(context.Context, chain.Snapshot) error { return err }}, serving(source{blocks(1), []byte("state")}))
			var v *p2p.Violation
			if ended == nil || errors.As(ended, &v) || err != nil && !errors.Is(ended, err) {
				return fmt.Errorf("ended by %w", ended)
			}
			return nil
		})
	}
}

func TestConfig(t *testing.T) {
	good := Config{Check: func(context.Context, *chain.Header) error { return nil }, Use: func(context.Context, chain.Snapshot) error { return nil }}
	for field, spoil := range map[string]func(*Config){
		"Depth": func(c *Config) { c.Depth = DepthMax + 1 }, "Check": func(c *Config) { c.Check = nil }, "Use": func(c *Config) { c.Use = nil },
	} {
		cfg := good
		spoil(&cfg)
		require.ErrorContains(t, Fetch(t.Context(), p2p.Conn{}, cfg), "Config."+field)
	}
}

// A fresh node asks for a state on whose block at least two blocks stand.
func Example() {
	r := sim.Run(1, func(ctx context.Context) error {
		_, ended, _ := fetching(ctx, Config{Depth: 2, Use: func(_ context.Context, s chain.Snapshot) error {
			state, err := io.ReadAll(s.State)
			fmt.Printf("%q after block %d, and %d headers on it\n", state, s.After.Header.BlockNo(), len(s.Headers))
			return err
		}}, serving(source{blocks(5), []byte("all accounts")}))
		return ended
	})
	fmt.Println(r.Err)
	// Output:
	// "all accounts" after block 100, and 2 headers on it
	// <nil>
}
