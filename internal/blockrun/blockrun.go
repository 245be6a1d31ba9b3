package blockrun

import (
	"context"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
)

const (
	// BlocksMax bounds a run. A node keeps the states of so many blocks above its tip.
	BlocksMax = 64

	// TimeMax is the work after which a run takes no further block, so that the tip of a slow ledger
	// does not seem to stand still.
	TimeMax = time.Second
)

// App is a consensus.App whose decisions each make one block. It must be a host.Persistent, since a
// crash can leave its chain a whole run ahead of the decision log.
type App interface {
	// RunMax returns how many blocks a run may have, from 1 to BlocksMax.
	RunMax() int

	// BlockInRun returns the block of a decision and its Outcome.State, and makes nothing visible. The
	// block follows the earlier ones, which follow the tip. The state is nil if the decision needs Apply.
	BlockInRun(ctx context.Context, earlier []chain.Block, d consensus.Decided) (b chain.Block, state []byte, _ error)

	// ApplyRun returns how many of the blocks, from the first on, it has applied as Apply would.
	ApplyRun(ctx context.Context, blocks []chain.Block) (int, error)
}
