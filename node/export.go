package node

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chainsel"
)

// ExportHeader describes an exported state.
type ExportHeader struct {
	Network    string
	Genesis    chain.Hash // of the chain that the state comes from
	Height     chain.BlockNo
	Block      chain.Hash
	Root       chain.Hash         // zero unless the ledger is ledger.Rooted
	Validators []ledger.Validator // of the next block, for the Keys and Weights of a new genesis
}

// An export is exportMagic, the header's length in four bytes, the header's hash, the header as CBOR,
// and the output of Config.Encode.
const (
	exportMagic          = "synod state export 1\n"
	exportHeaderBytesMax = 4 << 20
)

// Export writes the state of a stopped node after the block at a height; 0 stands for the last final
// block. Call it with the node's own configuration; Network and Peers are not needed. The state is
// streamed, and the store does not change. All nodes with that block write the same bytes.
//
// Export replays from the nearest saved state, or from the genesis if no block was pruned. Otherwise
// the error wraps chainsel.ErrNotFound. Config.Encode cannot report a read error, so check the result:
// state.VerifyExport does that for a state.Tree.
func Export[S, X any](ctx context.Context, cfg Config[S, X], height chain.BlockNo, w io.Writer) (ExportHeader, error) {
	return export(ctx, eraseSettings(cfg), height, w)
}

//go:noinline
func export(ctx context.Context, cfg *settings, height chain.BlockNo, w io.Writer) (h ExportHeader, _ error) {
	if cfg.Encode == nil {
		return h, errors.New("node: the ledger cannot export a state: Config.Encode is missing")
	}
	v, err := openStopped(ctx, cfg)
	if err == nil && height == 0 {
		if height, err = v.storedFinal(); err == nil && height == 0 {
			err = fmt.Errorf("%w: no block is final yet: name a height", chainsel.ErrNotFound)
		}
	}
	if err != nil {
		return h, err
	}
	at, after, err := chainsel.StoredState(ctx, v.chainConfig(), height)
	if err != nil {
		return h, err
	}
	epoch, _ := v.exec.EpochAt(after, at.Point.Slot)
	h = ExportHeader{Network: cfg.Genesis.Network, Genesis: cfg.Genesis.Hash(), Height: at.BlockNo, Block: at.Point.Hash, Validators: epoch.Validators}
	if rooted := cfg.extensions.Rooted; rooted != nil {
		h.Root = rooted.StateRoot(after)
	}
	if err := WriteExportHeader(w, h); err != nil {
		return h, err
	}
	for piece := range cfg.Encode(after) {
		if _, err := w.Write(piece); err != nil || ctx.Err() != nil {
			return h, cmp.Or(err, context.Cause(ctx))
		}
	}
	return h, nil
}

// WriteExportHeader begins the export of a state that no node holds. The encoded state must follow.
func WriteExportHeader(w io.Writer, h ExportHeader) error {
	raw, err := chain.Marshal(h)
	if err != nil {
		return err
	}
	sum := chain.HashOf(raw)
	_, err = w.Write(slices.Concat(binary.BigEndian.AppendUint32([]byte(exportMagic), uint32(len(raw))), sum[:], raw))
	return err
}

// ReadExport reads the header of what [Export] wrote. The rest of r is the encoded state.
func ReadExport(r io.Reader) (h ExportHeader, _ error) {
	var start struct {
		Magic [len(exportMagic)]byte
		Bytes uint32
		Sum   chain.Hash
	}
	switch err := binary.Read(r, binary.BigEndian, &start); {
	case err != nil:
		return h, fmt.Errorf("node: reading an exported state: %w", err)
	case string(start.Magic[:]) != exportMagic:
		return h, fmt.Errorf("node: not an exported state: it begins with %q, want %q", start.Magic[:], exportMagic)
	case start.Bytes > exportHeaderBytesMax:
		return h, fmt.Errorf("node: the header of the exported state has %d bytes, limit is %d", start.Bytes, exportHeaderBytesMax)
	}
	raw := make([]byte, start.Bytes)
	if _, err := io.ReadFull(r, raw); err != nil {
		return h, fmt.Errorf("node: reading an exported state: %w", err)
	}
	if chain.HashOf(raw) != start.Sum {
		return h, errors.New("node: the header of the exported state does not match its checksum")
	}
	err := chain.Unmarshal(raw, &h)
	return h, err
}
