package app

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/node"
)

// Rollback is node.Rollback, for a node that is not started.
func (p *Prepared) Rollback(ctx context.Context, height chain.BlockNo) (chain.Tip, error) {
	return p.ledger.rollback(ctx, p, height)
}

// Export is node.Export, for a node that is not started.
func (p *Prepared) Export(ctx context.Context, height chain.BlockNo, w io.Writer) (node.ExportHeader, error) {
	return p.ledger.export(ctx, p, height, w)
}

// CheckExport returns the header of an exported state, and has the ledger check the rest if it can.
func (a *App) CheckExport(path string) (node.ExportHeader, error) {
	f, err := os.Open(path)
	if err != nil {
		return node.ExportHeader{}, err
	}
	defer f.Close()
	h, err := node.ReadExport(f)
	switch {
	case err != nil:
	case h.Network != a.Network():
		err = fmt.Errorf("it is a state of %.80q, and this program runs %q", h.Network, a.Network())
	case a.CheckState != nil:
		err = a.CheckState(f, h.Root)
	}
	return h, err
}

// exportedState returns the value for spec.Node.State.
func exportedState(path string) func() (io.ReadCloser, error) {
	if path == "" {
		return nil
	}
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return func() (io.ReadCloser, error) { return os.Open(path) }
}
