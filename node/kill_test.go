package node_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/leaderschedule"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/registry"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store/pebble"
)

// On a real disk a node is killed again and again, and says before what nobody may lose.

// victimDir makes the test binary a second process: a node on the store in that directory, until it is killed.
const victimDir = "SYNOD_TEST_NODE"

// loner starts the node of a network of one, which makes fifty blocks a second.
func (w world) loner(ctx context.Context, s *registry.Scope, dir string, change func(*config)) (*replica, error) {
	db, err := pebble.Open(s, dir, pebble.Config{})
	if err != nil {
		return nil, err
	}
	w.Genesis.Start, w.Genesis.SlotLength = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), 20*time.Millisecond
	cfg, err := w.config(ctx, 0)
	if err != nil {
		return nil, err
	}
	snapshots(&cfg)
	cfg.Store = db
	if err := rebind(&cfg, key(0)); err != nil {
		return nil, err
	}
	change(&cfg)
	return node.Start(ctx, s, cfg)
}

func TestVictim(t *testing.T) {
	dir := os.Getenv(victimDir)
	if dir == "" {
		t.Skip("runs in a process of its own")
	}
	require.NoError(t, scoped(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		n, err := newWorld(ctx, 1).loner(ctx, s, dir, func(cfg *config) {
			cfg.Trace.Forger = func(_ context.Context, e leaderschedule.Event) {
				if e.Block != (chain.Tip{}) {
					fmt.Println("signed", uint64(e.Slot), e.Block.Point.Hash)
				}
			}
		})
		if err != nil {
			return err
		}
		for i := 0; ; i++ {
			tip, err := stm.Query(ctx, n.Tip)
			if err != nil {
				return err
			}
			fmt.Println("shown", uint64(tip.BlockNo))
			w := write{Key: fmt.Sprintf("%d %d", os.Getpid(), i)}
			if _, err := n.Pool().Submit(ctx, w.raw()); err != nil {
				return err
			}
			fmt.Println("accepted", w.Key)
		}
	}))
}

// promises is what killed processes have said.
type promises struct {
	shown    uint64
	signed   map[uint64]string
	accepted []string
}

// take notes a line, and says what is wrong with it: the first tip of a life is below one that was shown, or a slot has two signatures.
func (p *promises) take(line string) error {
	var n uint64
	var hash string
	switch {
	case strings.HasPrefix(line, "accepted "):
		p.accepted = append(p.accepted, strings.TrimPrefix(line, "accepted "))
	case scans(line, "shown %d", &n):
		if n < p.shown {
			return fmt.Errorf("%w: block %d was shown, and now the tip is %d", errLost, p.shown, n)
		}
		p.shown = n
	case scans(line, "signed %d %s", &n, &hash):
		if was := p.signed[n]; was != "" && was != hash {
			return fmt.Errorf("%w: slot %d, %s and %s", errTwice, n, was, hash)
		}
		p.signed[n] = hash
	}
	return nil
}

func scans(line, format string, to ...any) bool {
	n, err := fmt.Sscanf(line, format, to...)
	return n == len(to) && err == nil
}

// live runs a victim until it has said so many lines.
func (p *promises) live(dir string, lines int) error {
	cmd := exec.Command(os.Args[0], "-test.run=^TestVictim$")
	cmd.Env = append(os.Environ(), victimDir+"="+dir)
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	said := bufio.NewScanner(out)
	for n := 0; said.Scan(); n++ {
		err = errors.Join(err, p.take(said.Text()))
		if n == lines {
			err = errors.Join(err, cmd.Process.Kill())
		}
		if strings.Contains(said.Text(), "FAIL") {
			err = errors.Join(err, errors.New("the node did not live"))
		}
	}
	_ = cmd.Wait() // killed
	return err
}

// TestKilledNode: with -long a thousand times.
func TestKilledNode(t *testing.T) {
	dir, p, lives := t.TempDir(), promises{signed: map[uint64]string{}}, 0
	for life := range long.Seeds(3, 1000) {
		require.NoError(t, p.live(dir, 1+rand.IntN(60)), "life %d", life)
		lives++
	}
	t.Logf("%d lives: %d blocks shown, %d signed, %d writes accepted", lives, p.shown, len(p.signed), len(p.accepted))
	require.NotEmpty(t, p.accepted)
	require.NoError(t, scoped(t.Context(), func(ctx context.Context, s *registry.Scope) error {
		n, err := newWorld(ctx, 1).loner(ctx, s, dir, func(*config) {})
		if err != nil {
			return err
		}
		if err := stm.Do(ctx, func(tx *stm.Tx) error { tx.Check(n.Pool().Snapshot(tx).Len == 0); return nil }); err != nil {
			return err
		}
		sel, err := stm.Query(ctx, n.Selection)
		for _, key := range p.accepted {
			if sel.State.values[key].version != 1 {
				return fmt.Errorf("%w: %s has version %d", errLost, key, sel.State.values[key].version)
			}
		}
		return err
	}))
}
