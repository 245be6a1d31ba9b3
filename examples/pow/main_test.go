package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/registry/registrytest"
	"github.com/synodkit/synod/stm"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// terminal holds what a node has printed.
type terminal struct{ text stm.Var[string] }

func (t *terminal) Write(p []byte) (int, error) {
	return len(p), stm.Do(context.Background(), func(tx *stm.Tx) error {
		t.text.Set(tx, t.text.Get(tx)+string(p))
		return nil
	})
}

// await returns the rest of the first line that contains text.
func (t *terminal) await(ctx context.Context, text string) (string, error) {
	return stm.Query(ctx, func(tx *stm.Tx) string {
		_, rest, found := strings.Cut(t.text.Get(tx), text)
		tx.Check(found)
		rest, _, _ = strings.Cut(rest, "\n")
		return rest
	})
}

func TestTwoNodesOnLibp2p(t *testing.T) {
	require.NoError(t, registry.Run(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		launch := func(word string, dial ...string) *terminal {
			out := new(terminal)
			require.NoError(t, s.Daemon(ctx, word, func(ctx context.Context, ready func()) error {
				ready()
				return run(ctx, out, options{dial: dial, words: []string{word}})
			}))
			return out
		}
		first := launch("hello")
		address, err := first.await(ctx, "listening on ")
		if err != nil {
			return err
		}
		second := launch("world", address)
		if _, err := first.await(ctx, `"world"`); err != nil {
			return err
		}
		_, err = second.await(ctx, `"hello"`)
		return err
	}))
}

// runUntil runs a node until it prints text, and returns the rest of that line.
func runUntil(ctx context.Context, o options, text string) (rest string, err error) {
	err = registry.Run(ctx, func(ctx context.Context, s *registry.Scope) error {
		out := new(terminal)
		s.Go("node", func(ctx context.Context) error { return run(ctx, out, o) })
		rest, err = out.await(ctx, text)
		s.Stop()
		return err
	})
	return rest, err
}

// peerID starts a node, and returns the last part of the address that it prints.
func peerID(ctx context.Context, o options) (string, error) { return runUntil(ctx, o, "/p2p/") }

func TestDirKeepsTheChain(t *testing.T) {
	dir := t.TempDir()
	_, err := runUntil(t.Context(), options{dir: dir, words: []string{"hello"}}, "block 1")
	require.NoError(t, err)
	state, err := runUntil(t.Context(), options{dir: dir, words: []string{"world"}}, `: ["`)
	require.NoError(t, err)
	require.Contains(t, state, "hello")
}

func TestKeyFileHoldsTheBareSeed(t *testing.T) {
	seed := []byte("0123456789abcdef0123456789abcdef")
	file := filepath.Join(t.TempDir(), "key")
	require.NoError(t, os.WriteFile(file, seed, 0o600))
	key, err := loadKey(file)
	require.NoError(t, err)
	require.Equal(t, seed, key.Seed())
}

func TestKeyFileKeepsThePeerID(t *testing.T) {
	o := options{keyFile: filepath.Join(t.TempDir(), "key")}
	first, err := peerID(t.Context(), o)
	require.NoError(t, err)
	again, err := peerID(t.Context(), o)
	require.NoError(t, err)
	require.Equal(t, first, again)
	other, err := peerID(t.Context(), options{})
	require.NoError(t, err)
	require.NotEqual(t, first, other)

	require.NoError(t, os.WriteFile(o.keyFile, []byte("notes"), 0o600))
	_, err = peerID(t.Context(), o)
	require.ErrorContains(t, err, "has 5 bytes, want 32")
	_, err = peerID(t.Context(), options{listen: "nowhere"})
	require.ErrorContains(t, err, "nowhere")
}
