package folder

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/durable"
	"github.com/synodkit/synod/internal/genesistap"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/textfile"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/store"
)

// GenesisData is the file that --genesis-data names. The zero value stands for none.
type GenesisData struct {
	Path    string
	Content []byte

	Inform, Warn func(line string) // as in spec.Setup

	// Step, if set, is told what takes time, also without a file. It gets "" when the genesis has been tried.
	Step func(text string)
}

func (d GenesisData) step(text string) {
	if d.Step != nil {
		d.Step(text)
	}
}

// Launch describes how a command makes or installs a genesis.
type Launch struct {
	App     *app.App
	Options spec.Args // of the ledger
	Data    GenesisData
	Warn    func(format string, args ...any) // gets the ledger's warnings; may be nil
	Owners  Owners                           // if set, Try adds those of the first state

	// Objected, if set, gets the ledger's objection to a genesis that is made from Data. It may return an
	// error, which refuses the genesis. Otherwise the objection is a warning.
	Objected func(g chain.Genesis, objection error) error
}

// Params returns p completed so that its genesis is made from the data, and tried before it is
// written. Call cleanUp after that: a state that the data has become is in a temporary file.
func (l Launch) Params(ctx context.Context, p home.Params) (_ home.Params, cleanUp func(), _ error) {
	p = l.App.Params(p, l.Options)
	p.Try = func(g chain.Genesis) error { return l.Try(ctx, g, p.From.File) }
	if l.Data.Path == "" {
		return p, func() {}, nil
	}
	if p.From.File != "" {
		return p, nil, errors.New("--genesis-data and --state each give the first state: choose one")
	}
	dir, err := os.MkdirTemp("", "synod-genesis-")
	if err != nil {
		return p, nil, err
	}
	p.From.File = filepath.Join(dir, home.StateFile)
	p = l.App.ParamsWith(p, l.Options, func(s spec.Setup) ([]byte, error) {
		l.Data.step("Importing " + l.Data.Path)
		data, err := l.App.HexAddressesIn(l.Data.Content)
		if err != nil {
			return nil, l.refusal(err)
		}
		s.Inform, s.Warn = l.Data.Inform, l.Data.Warn
		var export bytes.Buffer
		raw, err := l.App.GenesisWithData(ctx, s, data, &export)
		if err != nil || export.Len() == 0 {
			return raw, l.refusal(err)
		}
		return raw, durable.Replace(p.From.File, export.Bytes(), 0o644)
	})
	return p, func() { _ = os.RemoveAll(dir) }, nil
}

// Try returns an error if no node could start from a genesis. stateFile need not exist.
func (l Launch) Try(ctx context.Context, g chain.Genesis, stateFile string) error {
	l.Data.step("Starting the ledger from the genesis as a check")
	defer l.Data.step("")
	try := func(ctx context.Context, st store.Store) error {
		var objection error
		ctx = genesistap.WithObjection(genesistap.With(ctx, l.Owners.reader(g)), &objection)
		warnings, err := l.App.TryGenesis(ctx, g, st, stateFile)
		if objection != nil && l.Objected != nil && l.Data.Path != "" {
			if err := l.Objected(g, objection); err != nil {
				return l.refusal(err)
			}
		}
		if l.Warn != nil {
			for _, warning := range warnings {
				l.Warn("%s", warning)
			}
		}
		return l.refusal(err)
	}
	if _, err := os.Stat(stateFile); err == nil { // the state may not fit into memory
		if dir, err := os.MkdirTemp("", "synod-genesis-"); err == nil {
			defer os.RemoveAll(dir)
			return WithStore(ctx, dir, try)
		}
	}
	return try(ctx, store.NewMemory())
}

func (l Launch) refusal(cause error) error {
	if cause == nil {
		return nil
	}
	// The encoding is no reason to refuse a file beforehand, because the ledger may have a binary format.
	switch _, err := textfile.Decode(l.Data.Content); {
	case err != nil:
		return fmt.Errorf("--genesis-data %s: %w; %w", l.Data.Path, cause, err)
	case l.Data.Path != "":
		return fmt.Errorf("--genesis-data %s: %w", l.Data.Path, cause)
	}
	return fmt.Errorf("the ledger cannot start from this genesis: %w", cause)
}
