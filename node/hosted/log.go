package hosted

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/internal/blockapp"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/internal/gap"
	"github.com/synodkit/synod/stm"
)

// machine is the chain as the state machine of a log protocol.
type machine struct {
	*adapter
	chain   *node.Tree // set before the replica runs
	gap     *gap.Gap
	review  *review
	self    consensus.ID
	marker  []byte // see checkedMarker
	checked uint64 // the last entry applied if a marker covers it, else 0; belongs to Apply
	unknown uint64 // likewise, if its term began before the snapshot that was restored
}

// completeLog completes the engine of a crash-tolerant log.
func (a *adapter) completeLog(e *node.Engine, p host.Protocol) (err error) {
	f := newFeed(a, e.Finality.Verifier)
	e.Finality.Height, e.Finality.Proof, e.Suspend = a.height, f.proof, f.gap.Exclusive
	e.Sessions = []node.Session{{Protocol: feedProtocol().Protocol(), Start: f.pull, Serve: f.serve}}
	if a.Key.IsZero() {
		if a.Store == nil {
			return errors.New("hosted: Config.Store is missing")
		}
		e.Run = func(ctx context.Context, t *node.Tree) error {
			return a.run(ctx, t, func(ctx context.Context) error { return f.gap.Close(ctx, math.MaxUint64) })
		}
		return nil
	}
	a.logClock = newLogClock()
	cfg := a.hostConfig()
	m := &machine{adapter: a, gap: f.gap, review: newReview(a, f.gap), self: cfg.Self, marker: checkedMarker()}
	e.Sessions = append(e.Sessions, m.review.session())
	cfg.Log = host.LogConfig{Machine: m, CommandBytes: blockapp.BlockBytesMax, SnapshotEvery: a.Recent, Trailing: a.Recent}
	for _, member := range cfg.Members {
		cfg.Log.Members = append(cfg.Log.Members, host.LogMember{ID: member.ID})
	}
	e.Run = func(ctx context.Context, t *node.Tree) error {
		m.chain = t
		return a.run(ctx, t, m.lead)
	}
	a.replica, err = p.New(cfg)
	return err
}

// OpenSnapshot names the block whose state the node keeps itself.
func (m *machine) OpenSnapshot(ctx context.Context) (host.SnapshotView, error) {
	height, err := stm.Query(ctx, m.height)
	return host.SnapshotBytes(binary.BigEndian.AppendUint64(nil, uint64(height))), err
}

// RestoreSnapshot waits until the chain has that block.
func (m *machine) RestoreSnapshot(ctx context.Context, index uint64, r io.Reader) error {
	raw, err := io.ReadAll(io.LimitReader(r, 64))
	if err != nil {
		return err
	}
	if len(raw) != 8 {
		return fmt.Errorf("hosted: a snapshot of %d bytes, want 8", len(raw))
	}
	m.unknown = index
	return m.gap.Close(ctx, chain.BlockNo(binary.BigEndian.Uint64(raw)))
}
