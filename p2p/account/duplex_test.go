package account_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/account"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

// endless is a stream that fills every read and takes every write at once.
type endless struct{ p2p.Stream }

func (endless) Read(p []byte) (int, error)  { return len(p), nil }
func (endless) Write(p []byte) (int, error) { return len(p), nil }

func TestNoByteIsLostWhileOneTaskReadsAndAnotherWrites(t *testing.T) {
	const calls, size = 2000, 1 << 20 // each call is large enough to post what has come together
	accounts := account.New(account.Config{})
	stream, end := accounts.Open(t.Context(), endless{}, account.Usage{Peer: "a", Ours: true})
	defer end()
	buffer := make([]byte, size)
	require.NoError(t, registry.Run(t.Context(), func(_ context.Context, s *registry.Scope) error {
		for _, move := range []func([]byte) (int, error){stream.Read, stream.Write} {
			s.Go("move", func(context.Context) (err error) {
				for i := 0; i < calls && err == nil; i++ {
					_, err = move(buffer)
				}
				return err
			})
		}
		return nil
	}))
	_, err := stream.Write(buffer) // posts the last read
	require.NoError(t, err)
	sessions, err := stm.Query(t.Context(), accounts.Sessions)
	require.NoError(t, err)
	require.Equal(t, uint64(calls*size), sessions[0].Read)
	require.Equal(t, uint64((calls+1)*size), sessions[0].Written)
}

// slowPeer sends a byte at once if there is room for it, and otherwise nothing for an hour. A write takes a second.
type slowPeer struct {
	p2p.Stream
	ctx context.Context
}

func (s slowPeer) Read(p []byte) (int, error) {
	if len(p) > 0 {
		return 1, nil
	}
	return 0, env.Sleep(s.ctx, time.Hour)
}

func (s slowPeer) Write(p []byte) (int, error) { return len(p), env.Sleep(s.ctx, time.Second) }

func TestWaitingReaderIsNotChargedForHandlingAfterAWrite(t *testing.T) {
	withBooks(t, account.Config{}, func(b books) {
		stream, end := b.Open(b.ctx, slowPeer{ctx: b.ctx}, account.Usage{Peer: "a", Ours: true})
		defer end()
		_, _ = stream.Read(make([]byte, 1))
		assert.NoError(t, registry.Run(b.ctx, func(_ context.Context, s *registry.Scope) error {
			s.Go("read", func(context.Context) error {
				b.sleep(time.Millisecond) // until the first write has begun
				_, err := stream.Read(nil)
				return err
			})
			for range 2 {
				_, _ = stream.Write(nil)
				b.sleep(time.Minute)
			}
			return nil
		}))
		sessions, err := stm.Query(b.ctx, b.Sessions)
		assert.NoError(t, err)
		assert.Less(t, sessions[0].Handling, time.Second)
	})
}
