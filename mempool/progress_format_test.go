package mempool

import (
	"context"
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/store"
)

// releasedProgress is what v0.7.0 has stored, with its values in hexadecimal, after the first of two
// journal entries has run in block 9 and the second has lost to a rival there.
var releasedProgress = map[string]string{
	"mempool-progress/points": "0000000000000009a6caabfdc327f5991534fdefe6df750e3bf86d0bae1d07143cd36830a4031f48" +
		"0000000000000008e7fe0d5d9eee8adb17995578d9ae727c9cafc0637b6ed3e636201ea9715e34f0" +
		"000000000000000717985af3b8f73472664447ad52feb61bbf6188760d48c5b8be88ed951f682a6c" +
		"0000000000000006a5fd0d31cdf9cb2c247a21867faac5293b92b1acf6a519c87e7086c9112feb8b",
	"mempool-progress/ran/\x00\x00\x00\x00\x00\x00\x00\x00": "",
	"mempool/\x00\x00\x00\x00\x00\x00\x00\x00":              "7b2261223a2261222c226e223a302c2270223a31367d",
	"mempool/\x00\x00\x00\x00\x00\x00\x00\x01":              "7b2261223a2262222c226e223a302c2270223a307d",
}

var releasedEntries = [2]op{nth(0), {Account: "b"}}

func (r *queueRig) forgeReleasedBlock(ctx context.Context) {
	r.forge(ctx, releasedEntries[0], op{Account: "b", Price: 1})
}

func TestPortableProgressIsWrittenAsReleased(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.leap(ctx, 0, 8)
		r.run(ctx, func() {
			r.submit(ctx, nil, releasedEntries[:]...)
			r.forgeReleasedBlock(ctx)
		})
		stored := map[string]string{}
		for e, err := range r.cfg.Store.(*store.Memory).Reopen().Scan([]byte("mempool"), end("mempool")) {
			require.NoError(t, err)
			stored[string(e.Key)] = hex.EncodeToString(e.Value)
		}
		require.Equal(t, releasedProgress, stored)
	})
}

// Block 9 is beyond K at the restart. So only the stored points make the refusal certain, and only
// the mark keeps the entry that has run from being called refused.
func TestPortableReleasedProgressIsRead(t *testing.T) {
	withQueue(t, 1, Limits{}, func(ctx context.Context, r *queueRig) {
		r.leap(ctx, 0, 8)
		r.forgeReleasedBlock(ctx)
		r.leap(ctx, 0, r.cfg.K)
		batch := new(store.Batch)
		for key, text := range releasedProgress {
			value, err := hex.DecodeString(text)
			require.NoError(t, err)
			batch.Put([]byte(key), value)
		}
		ticket, err := r.cfg.Store.Apply(ctx, batch, store.Durable)
		require.NoError(t, err)
		require.NoError(t, ticket.Wait(ctx))
		points, err := loadPoints(r.cfg.Store)
		require.NoError(t, err)
		require.Len(t, points, 4)
		r.run(ctx, func() {
			r.expectDoubt(ctx, releasedEntries[0])
			r.expect(ctx, releasedEntries[1], Refused, errNonce)
		})
	})
}
