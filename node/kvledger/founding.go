package kvledger

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/state"
)

const versionOption = "app-version"

// founding lets an option choose the version with which a new chain begins.
type founding struct {
	newest *rules
	usual  uint32
}

func newSpecFrom(r *rules, usual uint32, tables []Queryable) spec.Ledger[State, Tx] {
	l := newSpec(r, tables)
	f := founding{newest: r, usual: usual}
	if _, err := f.choose(nil); err != nil {
		panic(err)
	}
	l.Options = append(l.Options, spec.Field{
		Name: versionOption, Kind: spec.Number, Default: strconv.FormatUint(uint64(usual), 10),
		Help: fmt.Sprintf("begin with this version of the application; the newest is %d, which earlier releases cannot run", r.version),
	})
	l.Genesis = f.genesis
	l.GenesisWithData = f.genesisWithData
	l.Open = f.open
	l.Wallet.GenesisVersion = f.versionOf
	return l
}

func (f founding) choose(options spec.Args) (*rules, error) {
	version := uint64(f.usual)
	if _, given := options[versionOption]; given {
		version = options.Number(versionOption)
	}
	oldest := f.newest
	for r := f.newest; r != nil; r = r.previous {
		if uint64(r.version) == version {
			return r, nil
		}
		oldest = r
	}
	return nil, fmt.Errorf("%s is %d, want %d to %d", versionOption, version, oldest.version, f.newest.version)
}

func (f founding) genesis(s spec.Setup) ([]byte, error) {
	first, err := f.choose(s.Options)
	if err != nil {
		return nil, err
	}
	return first.encodeGenesis(genesisOf(s)), nil
}

func (f founding) genesisWithData(ctx context.Context, s spec.Setup, data []byte, export io.Writer) ([]byte, error) {
	first, err := f.choose(s.Options)
	if err != nil {
		return nil, err
	}
	return first.genesisWithData(ctx, s, data, export)
}

// open adds the remedy for a genesis whose version does not suit its exported state.
func (f founding) open(ctx context.Context, n spec.Node) (node.Config[State, Tx], error) {
	cfg, err := open(ctx, f.newest, n)
	if errors.Is(err, ErrVersion) {
		err = fmt.Errorf("%w; choose it with --%s", err, versionOption)
	}
	return cfg, err
}

func (f founding) versionOf(g chain.Genesis) uint32 {
	stored, err := decodeGenesis(g.Ledger)
	if err != nil { // no node runs such a chain
		return f.usual
	}
	return stored.version
}

// ExportedVersion is a spec.Ledger.StateOptions for a program of [App.SpecFrom]. With it, a chain that starts
// from an exported state keeps that state's version, unless --app-version asks for the next.
func ExportedVersion(export io.Reader, root chain.Hash) (spec.Args, error) {
	var exported head
	read := func(key string) (string, error) {
		value, err := state.GetExported(export, root, []byte(key))
		return string(value), err
	}
	if err := readRecord(read, headKey, &exported); err != nil {
		return nil, err
	}
	return spec.Args{versionOption: strconv.FormatUint(uint64(exported.Version), 10)}, nil
}
