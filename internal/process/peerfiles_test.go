package process_test

import (
	"context"
	"io/fs"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/process"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

type reserving struct {
	p2p.Network
	origins  []string
	expected [][]string
}

func (r *reserving) Transport() p2p.Network   { return r }
func (r *reserving) Origins(*stm.Tx) []string { return r.origins }
func (r *reserving) Expect(origins []string)  { r.expected = append(r.expected, origins) }

func TestOriginsAreExpectedForAnHourAfterARestart(t *testing.T) {
	files := process.MemoryFiles{}
	run := func(d time.Duration, origins ...string) [][]string {
		network := &reserving{origins: origins}
		require.ErrorIs(t, sim.Run(1, func(ctx context.Context) error {
			ctx, cancel := env.WithTimeout(files.Mount(ctx), d)
			defer cancel()
			return process.KeepOrigins(ctx, "dir", network, func(err error) { t.Error(err) })
		}).Err, context.DeadlineExceeded)
		return network.expected
	}
	require.Empty(t, run(time.Minute, "a", "b"))
	require.Equal(t, [][]string{{"a", "b"}, nil}, run(time.Minute))
	require.Equal(t, [][]string{{"a", "b"}, nil}, run(2*time.Hour, "b"))
	require.Equal(t, [][]string{{"b"}, nil}, run(time.Minute))
}

func TestFailedWriteOfOriginsWarns(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "missing")
	var warning error
	require.ErrorIs(t, sim.Run(1, func(ctx context.Context) error {
		ctx, cancel := env.WithTimeout(ctx, time.Minute)
		defer cancel()
		return process.KeepOrigins(ctx, dir, &reserving{origins: []string{"a"}}, func(err error) { warning = err })
	}).Err, context.DeadlineExceeded)
	require.ErrorIs(t, warning, fs.ErrNotExist)
}
