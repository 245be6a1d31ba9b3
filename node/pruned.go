package node

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/stm"
)

// ErrPruned says that a peer no longer stores the blocks that this node needs.
var ErrPruned = errors.New("node: the peer has pruned the blocks that we need")

// watchPruning asks for a peer's oldest block while our chain stands still.
func (p *prover) watchPruning(ctx context.Context, peer p2p.PeerID) error {
	for pause := 10 * time.Second; ; pause = warnEvery {
		before, _ := stm.Query(ctx, p.view.Tip) // fails only when Sleep does
		if err := env.Sleep(ctx, pause); err != nil {
			return err
		}
		if tip, err := stm.Query(ctx, p.view.Tip); err != nil || tip != before {
			continue
		}
		a, err := askOnce(ctx, p.links, peer, certificateProtocol(), certificateQuestion{Height: math.MaxUint64})
		if oldest := chain.BlockNo(a.Base); err == nil && oldest > before.BlockNo+1 {
			p.alerts.warnPruned(ctx, peer, oldest)
		}
	}
}
