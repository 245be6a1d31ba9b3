package process

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/synodkit/synod/chain"
)

// A chain's signatures cover its genesis, so what a key has signed on one network does no harm on another.
// Each genesis therefore has its own record. The first keeps the file that the program has named, since
// v0.10.0 and the program's own tools read that one. A note beside that file names its genesis, and each
// further genesis gets a file beside it too.
//
// v0.10.0 wrote no note. Its file may be of any genesis, so it guards every genesis without a file of its
// own, until the store that belongs to it has started.

// ownerSuffix names the note, which holds the hash of a genesis in hexadecimal.
const ownerSuffix = ".genesis"

func furtherFile(named string, genesis chain.Hash) string {
	return fmt.Sprintf("%s.%x", named, genesis[:8]) // a file's name is short, and equal names could only refuse a store
}

// FileOfGenesis returns the file that guards a genesis: the named one, or one beside it.
func FileOfGenesis(ctx context.Context, named string, genesis chain.Hash) (string, error) {
	file, _, err := findFile(filesOf(ctx), named, genesis)
	return file, err
}

// findFile is FileOfGenesis. unowned says that the result is the named file, and that no note names its genesis.
func findFile(from files, named string, genesis chain.Hash) (file string, unowned bool, _ error) {
	further := furtherFile(named, genesis)
	if _, err := from.read(further); !errors.Is(err, fs.ErrNotExist) { // the guard reports an unreadable file
		return further, false, nil
	}
	note, err := from.read(named + ownerSuffix)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", false, fmt.Errorf("recovery: %w", err)
	}
	owner, err := hex.DecodeString(strings.TrimSpace(string(note)))
	switch {
	case err != nil || len(owner) != len(genesis): // a damaged note must not lift the guard
		return named, true, nil
	case chain.Hash(owner) == genesis:
		return named, false, nil
	}
	return further, false, nil
}

// chooseFile points the guard to the file of its genesis. It needs the store's generation.
func (g *Guard) chooseFile() (err error) {
	named, genesis := g.config.File, g.config.Genesis
	if genesis == (chain.Hash{}) {
		return nil
	}
	g.config.File, g.unowned, err = findFile(g.files, named, genesis)
	if err != nil || !g.unowned {
		return err
	}
	// A store that is far ahead of the file has run elsewhere, perhaps on another network, whose record must stay.
	file, _ := readGuardFile(g.files, named) // the guard reads it again, and reports the error
	if file.generation > 0 && g.generationAgainst(file.generation) > file.generation+lagMax {
		g.config.File, g.unowned = furtherFile(named, genesis), false
	}
	return nil
}

// noteOwner follows the first write to a file that had no note.
func (g *Guard) noteOwner() error {
	if !g.unowned {
		return nil
	}
	err := g.files.replace(g.config.File+ownerSuffix, fmt.Appendf(nil, "%x\n", g.config.Genesis[:]))
	g.unowned = err != nil
	return err
}
