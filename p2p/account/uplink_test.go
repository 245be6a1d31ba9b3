package account_test

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/p2p/account"
	"github.com/synodkit/synod/registry"
)

func TestUplinkSavesUpOneSecond(t *testing.T) {
	withBooks(t, account.Config{PublicUploadBytesPerSecond: 8 << 10}, func(b books) {
		raw := &stub{ctx: b.ctx, gone: io.EOF} // the peer still reads
		s := b.LimitUpload(b.ctx, raw, "public")
		assert.Equal(t, 2*time.Second, b.move(s.Write, 24<<10))
		assert.Zero(t, raw.writeBy)
		b.sleep(time.Hour)
		by := env.Now(b.ctx)
		assert.NoError(t, s.SetWriteDeadline(by))
		assert.Equal(t, time.Second, b.move(s.Write, 16<<10))
		assert.Equal(t, by.Add(time.Second), raw.writeBy)
		assert.Empty(t, b.sessions())
	})
}

func TestPieceLastsAMillisecondWithinItsBounds(t *testing.T) {
	for limit, piece := range map[int]int{1000: 1 << 10, 5e6: 5000, 1 << 30: 32 << 10} {
		withBooks(t, account.Config{PublicUploadBytesPerSecond: limit}, func(b books) {
			raw := &stub{ctx: b.ctx}
			b.move(b.LimitUpload(b.ctx, raw, "public").Write, 2*piece+1)
			assert.Equal(t, []int{piece, piece, 1}, raw.writes)
		})
	}
}

func TestLimitedWriteEndsWithItsStreamOrContext(t *testing.T) {
	withBooks(t, account.Config{PublicUploadBytesPerSecond: 1 << 10}, func(b books) {
		ctx, cancel := env.WithTimeout(b.ctx, 2500*time.Millisecond)
		defer cancel()
		for _, c := range []struct {
			raw     stub
			written int
			err     error
		}{
			{stub{gone: p2p.ErrGone}, 0, p2p.ErrGone}, // uses up nothing
			{stub{ctx: b.ctx}, 3 << 10, context.DeadlineExceeded},
		} {
			n, err := b.LimitUpload(ctx, &c.raw, "public").Write(make([]byte, 10<<10))
			assert.Equal(t, c.written, n)
			assert.ErrorIs(t, err, c.err)
		}
		n, err := b.LimitUpload(b.ctx, &stub{writeError: io.ErrClosedPipe}, "public").Write(make([]byte, 10<<10))
		assert.Equal(t, 1, n)
		assert.ErrorIs(t, err, io.ErrClosedPipe)
	})
}

func TestOnlyTheStartOfAStreamIsAGreeting(t *testing.T) {
	withBooks(t, account.Config{PublicUploadBytesPerSecond: 1 << 10}, func(b books) {
		assert.NoError(t, scoped(b.ctx, func(ctx context.Context, s *registry.Scope) error {
			talker := b.LimitUpload(ctx, &stub{ctx: ctx}, "public")
			b.move(talker.Write, 1000)
			for range 10 {
				s.Go("download", sender(b.LimitUpload(ctx, &stub{ctx: ctx}, "public"), 2<<10, 0))
			}
			b.sleep(time.Millisecond)
			assert.Less(t, b.move(talker.Write, 24), 3*time.Second)
			assert.Greater(t, b.move(talker.Write, 1), 8*time.Second)
			return nil
		}))
	})
}
