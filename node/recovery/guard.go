package recovery

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/store"
)

// ErrStale says that a store was emptied or replaced by an older copy since the validator used it.
var ErrStale = errors.New("recovery: the store has lost data, so its validator could sign twice")

const (
	guardInterval = 2 * time.Second
	lagMax        = 60 // generations by which the file may be behind the store
)

// Guard advances a store's generation: first in the store, then in a file outside it. A store
// whose generation is below the file's has therefore lost durable writes.
type Guard struct {
	path       string
	store      store.Store
	key        []byte
	generation uint64
	recorded   uint64 // the generation last written to the file
}

// OpenGuard returns [ErrStale] if st is older than the file at path says. Otherwise it advances the
// generation, creating the file if need be. Call it after node.InitStore and before node.Start.
func OpenGuard(ctx context.Context, path string, st store.Store, validator sign.PublicKey) (*Guard, error) {
	g, want, err := readGuard(path, st, validator)
	if err != nil {
		return nil, err
	}
	if g.generation < want {
		return nil, fmt.Errorf("%w: it is at generation %d, but %s says %d", ErrStale, g.generation, path, want)
	}
	if err := g.advance(ctx); err != nil {
		return nil, err
	}
	return g, nil
}

// Run advances the generation every two seconds and once more when ctx ends, which makes copies of
// the running store stale too. It returns the error of ctx, or that of the store or the file after
// two minutes of failures: a short lack of descriptors must not stop the node.
func (g *Guard) Run(ctx context.Context) error {
	for {
		ended := env.Sleep(ctx, guardInterval)
		if err := g.advance(env.WithoutCancel(ctx)); err != nil && g.generation-g.recorded >= lagMax {
			return err
		}
		if ended != nil {
			return ended
		}
	}
}

// Generation returns the number in a guard's file. The error matches [fs.ErrNotExist] if the file
// is missing. A file that holds "0" says that the validator has never run.
func Generation(path string) (uint64, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, fmt.Errorf("recovery: %w", err)
	}
	return parseGeneration(path, text)
}

func parseGeneration(where string, text []byte) (uint64, error) {
	n, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 63)
	if err != nil {
		return 0, fmt.Errorf("recovery: %s holds %.32q, want a generation number", where, text)
	}
	return n, nil
}

// readGuard returns a guard at the store's generation, and the file's generation.
func readGuard(path string, st store.Store, validator sign.PublicKey) (*Guard, uint64, error) {
	inFile, err := Generation(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, 0, err
	}
	g := &Guard{path: path, store: st, key: []byte("recovery/generation/" + validator.String())}
	text, err := st.Get(g.key)
	if errors.Is(err, store.ErrNotFound) {
		return g, inFile, nil
	}
	if err == nil {
		g.generation, err = parseGeneration(string(g.key), text)
	}
	return g, inFile, err
}

func (g *Guard) advance(ctx context.Context) error {
	g.generation++
	text := fmt.Appendln(nil, g.generation)
	b := new(store.Batch)
	b.Put(g.key, text)
	ticket, err := g.store.Apply(ctx, b, store.Durable)
	if err == nil {
		err = ticket.Wait(ctx)
	}
	if err == nil {
		err = replaceFile(g.path, text)
	}
	if err != nil {
		return fmt.Errorf("recovery: recording generation %d: %w", g.generation, err)
	}
	g.recorded = g.generation
	return nil
}

// replaceFile replaces a file atomically and durably.
func replaceFile(path string, content []byte) error {
	f, err := os.Create(path + ".tmp")
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), path); err != nil || runtime.GOOS == "windows" { // which cannot sync a directory
		return err
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
