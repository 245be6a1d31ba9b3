package bftchain

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"iter"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/blockapp"
	"github.com/synodkit/synod/stm"
)

// snapshotHead begins a snapshot, in big-endian order. The newest block follows, and then the state after it.
type snapshotHead struct{ BlockBytes, StateBytes uint64 }

// snapshotView implements host.SnapshotView. A state is never modified, so the view holds no lock.
type snapshotView struct {
	block chain.Block
	state func() iter.Seq[[]byte]
}

func (a *app) OpenSnapshot(ctx context.Context) (host.SnapshotView, error) {
	at := stm.Peek(ctx, a.tree.final)
	block, err := a.tree.Block(ctx, at.tip.BlockNo)
	if err != nil {
		return nil, err
	}
	return snapshotView{block, func() iter.Seq[[]byte] { return a.tree.encode(at.state) }}, nil
}

// Save encodes the state twice. The chain needs its length first, and it may be too large for memory.
func (v snapshotView) Save(_ context.Context, w io.Writer) error {
	block := v.block.Bytes()
	head := snapshotHead{BlockBytes: uint64(len(block))}
	for piece := range v.state() {
		head.StateBytes += uint64(len(piece))
	}
	if err := binary.Write(w, binary.BigEndian, head); err != nil {
		return err
	}
	if _, err := w.Write(block); err != nil {
		return err
	}
	for piece := range v.state() {
		if _, err := w.Write(piece); err != nil {
			return err
		}
	}
	return nil
}

func (snapshotView) Release() {}

func (a *app) RestoreSnapshot(ctx context.Context, height uint64, r io.Reader) error {
	s, err := readSnapshot(r)
	if err != nil {
		return fmt.Errorf("bftchain: the snapshot of height %d: %w", height, err)
	}
	clear(a.tree.undecided)
	return a.tree.blocks.Jump(ctx, s)
}

// readSnapshot reads up to the state, which the result then reads from r.
func readSnapshot(r io.Reader) (chain.Snapshot, error) {
	var head snapshotHead
	if err := binary.Read(r, binary.BigEndian, &head); err != nil {
		return chain.Snapshot{}, err
	}
	if head.BlockBytes > blockapp.BlockBytesMax {
		return chain.Snapshot{}, fmt.Errorf("its block has %d bytes, limit is %d", head.BlockBytes, blockapp.BlockBytesMax)
	}
	raw := make([]byte, head.BlockBytes)
	if _, err := io.ReadFull(r, raw); err != nil {
		return chain.Snapshot{}, err
	}
	block, err := chain.DecodeBlock(raw)
	return chain.Snapshot{After: block, Bytes: head.StateBytes, State: r}, err
}
