//go:build unix

package parts

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/synodkit/synod/sync/pipeline"
)

// BenchmarkEach hashes some bytes for each value.
func BenchmarkEach(b *testing.B) {
	const calls = 10_000
	for _, load := range []struct{ values, workers, bytes int }{{10, 8, 0}, {10_000, 8, 0}, {10_000, 800, 0}, {10_000, 8, 20 << 10}} {
		b.Run(fmt.Sprintf("values=%d/workers=%d/bytes=%d", load.values, load.workers, load.bytes), func(b *testing.B) {
			values := slices.Repeat([][]byte{make([]byte, load.bytes)}, load.values)
			hash := func(_ context.Context, value []byte) error {
				sha256.Sum256(value)
				return nil
			}
			alternate(b, calls, func() {
				for range calls / load.values {
					check(pipeline.Each(b.Context(), pipeline.Values(slices.Values(values)), load.workers, hash))
				}
			}, func() {
				for range calls / load.values {
					group, ctx := errgroup.WithContext(b.Context())
					group.SetLimit(load.workers)
					for _, value := range values {
						group.Go(func() error { return hash(ctx, value) })
					}
					check(group.Wait())
				}
			})
		})
	}
}
