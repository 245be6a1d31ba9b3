package up

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/cluster"
	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
)

func lastLine(s string) string { return s[strings.LastIndex(strings.TrimRight(s, "\n"), "\n")+1:] }

func given(o Options) Options {
	o.Explicit = func(name string) bool { return name == "base-port" }
	return o
}

// TestDiscover: nodes that know the first one alone find the others.
func TestDiscover(t *testing.T) {
	t.Parallel()
	_, err := planted(t, Options{Nodes: 4, Settings: Settings{Discover: true}, plant: plant{running: func(ctx context.Context, n *network) error {
		return stm.Do(ctx, func(tx *stm.Tx) error {
			for i := range n.Len() {
				tx.Check(n.Node(tx, i).Peers >= 2)
			}
			return nil
		})
	}}})
	require.NoError(t, err)
}

// TestStall plants a network that makes no block: it is given up, with the reason.
func TestStall(t *testing.T) {
	o := given(Options{Nodes: 1, Slot: time.Hour, Transport: "tcp", Until: 1, JSON: true, limits: limits{stall: 20 * time.Millisecond}})
	var out bytes.Buffer
	err := Run(t.Context(), cointest.App(), o, &out, io.Discard)
	require.ErrorContains(t, err, "block 1 was not reached (the shortest chain did not grow for 20ms): node0 at 0")
	require.Contains(t, lastLine(out.String()), `"converged":false`)
}

// planted runs a small network in which something is broken once it is up, and gives the verdict.
func planted(t *testing.T, o Options) (summary, error) {
	t.Helper()
	if o.Until == 0 {
		o.Until = 3
	}
	o.Slot, o.JSON, o.LogLevel, o.Transport = 50*time.Millisecond, true, "error", "tcp"
	o.limits.leak = 500 * time.Millisecond
	var out bytes.Buffer
	err := Run(t.Context(), cointest.App(), given(o), &out, io.Discard)
	var s summary
	require.NoError(t, json.Unmarshal([]byte(lastLine(out.String())), &s))
	return s, err
}

// accusing is a node that has recorded a violation.
type accusing struct{ cluster.Handle }

func (accusing) Violations(*stm.Tx) []string { return []string{"a peer"} }

// TestPlantedViolation: one recorded violation fails a run that converged, even after a restart.
func TestPlantedViolation(t *testing.T) {
	t.Parallel()
	s, err := planted(t, Options{Nodes: 1, plant: plant{running: func(ctx context.Context, n *network) error { return n.cluster.Restart(ctx, 0) },
		launch: func(l *cluster.Launch) {
			announce := l.Up
			if l.Previous.URL == "" {
				l.Up = func(ctx context.Context, in cluster.Instance) error {
					in.Handle = accusing{in.Handle}
					return announce(ctx, in)
				}
			}
		}}})
	require.EqualError(t, err, "violations recorded: node0 against a peer")
	require.Equal(t, 1, s.Violations)
	require.True(t, s.Converged)
}

// TestPlantedGoroutine: a goroutine that outlives the run fails it.
func TestPlantedGoroutine(t *testing.T) {
	t.Parallel()
	end := make(chan struct{})
	defer close(end)
	s, err := planted(t, Options{Nodes: 1, plant: plant{running: func(context.Context, *network) error {
		for range 3 {
			go func() { <-end }()
		}
		return nil
	}}})
	require.EqualError(t, err, "left running: 3 goroutines")
	require.Equal(t, 1, s.Leaks)
}

// A program that embeds the testnet may start goroutines of its own during a run.
func TestGoroutinesOfTheCallerAreNoLeak(t *testing.T) {
	running, end := make(chan struct{}), make(chan struct{})
	defer close(end)
	go func() {
		<-running
		for range 100 {
			go func() { <-end }()
		}
	}()
	_, err := planted(t, Options{Nodes: 1, plant: plant{running: func(context.Context, *network) error {
		close(running)
		return nil
	}}})
	require.NoError(t, err)
}

// TestPlantedFork: nodes that cannot hear each other make chains of their own; the run ends, and says where they differ.
func TestPlantedFork(t *testing.T) {
	t.Parallel()
	s, err := planted(t, Options{Nodes: 2, limits: limits{stall: time.Second}, plant: plant{dials: func(int, int) []int { return nil }}})
	require.ErrorContains(t, err, "chains differ at block 1: node0 has ")
	require.False(t, s.Converged)
}

// TestRemains: what a scope could not end is a leak, what failed is a failure, and neither hides the other.
func TestRemains(t *testing.T) {
	leaks, err := remains(&registry.StuckError{Left: []registry.Tree{{Kind: "task", Name: "http"}}})
	require.NoError(t, err)
	require.Equal(t, []string{"task http"}, leaks)

	// A failure beside a leak is not lost, nor the leak; and a sentence that wraps two errors is one failure.
	sentence := fmt.Errorf("%w: %w", errors.New("the disk"), errors.New("is full"))
	_, err = remains(errors.Join(errOver, errors.Join(sentence, &registry.StuckError{Left: []registry.Tree{{Kind: "task", Name: "http"}}})))
	require.EqualError(t, err, "the disk: is full\nleft running: task http")
}
