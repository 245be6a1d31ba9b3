package payment

import (
	"context"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
)

// isNewEra reports whether a node's origin shows a restore of the whole chain since an era. The blocks above
// the origin are then lost. A node of an earlier era has missed a restore.
func isNewEra(origin api.Origin, since uint64) bool { return origin.Era > since }

// noteOrigin stops new payments from waiting for lost blocks.
func (s *payments) noteOrigin(genesis chain.Hash, origin api.Origin) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if isNewEra(origin, s.eras[genesis]) {
		s.eras[genesis] = origin.Era
		s.final[genesis] = min(s.final[genesis], origin.Height)
	}
}

// noteOrigin forgets what the payment has learned from lost blocks. It keeps its nonce, since its
// transactions are valid on the restored chain too.
func (r *record) noteOrigin(origin api.Origin) {
	if !isNewEra(origin, r.Era) {
		return
	}
	r.Era = origin.Era
	r.From = min(r.From, origin.Height+1)
	if r.Final != nil && r.Final.Block.Height > origin.Height {
		r.Final = nil
	}
}

// reopenIfLost checks a payment from the journal. Its outcome stands if the node does not answer.
func (p *payment) reopenIfLost(ctx context.Context) {
	ctx, cancel := env.WithTimeout(ctx, rehearsalMax)
	defer cancel()
	if status, err := p.payer.node.Status(ctx); err == nil && status.Genesis == p.entry.record.Genesis {
		p.entry.record.noteOrigin(status.Origin)
	}
}
