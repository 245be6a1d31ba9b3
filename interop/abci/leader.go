package abci

import (
	"context"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
	"github.com/synodkit/synod/stm"
)

// The host replaces a leader that leaves a request waiting. Transactions cannot serve as requests, since
// PrepareProposal may leave them out. The adapter lists the leader's duties instead.
var _ host.RequestPool = (*adapter)(nil)

// duty names something that the leader owes.
type duty struct {
	_       struct{} `cbor:",toarray"`
	Height  int64    // of a block that is due, or 0 for an end to omissions
	Renewal uint64
}

func (a *adapter) PendingRequests(ctx context.Context, _ int) ([]host.Request, error) {
	return stm.Query(ctx, func(tx *stm.Tx) (pending []host.Request) {
		renewal := a.renewals.Get(tx)
		if a.blockDue(tx) {
			pending = append(pending, host.Request{ID: blocks.Digest(duty{Height: a.view.State(tx).Height + 1, Renewal: renewal})})
		}
		if a.omissions.Get(tx).excessive() {
			pending = append(pending, host.Request{ID: blocks.Digest(duty{Renewal: renewal})})
		}
		return pending
	})
}

// AddRequest takes nobody's word for a duty.
func (a *adapter) AddRequest(context.Context, consensus.ID, []byte) error { return nil }

// DropRequest renames the duties, so that the host goes on timing them.
func (a *adapter) DropRequest(ctx context.Context, _ chain.Hash) error {
	a.renewals.Store(ctx, a.renewals.Load(ctx)+1)
	return nil
}

// noteOmissions records whether a decided block lacks what this node would have put into it. A stable
// leader could otherwise have correct validators jailed for downtime, and never be punished itself.
func (a *adapter) noteOmissions(ctx context.Context, s blocks.State, b blocks.Block) error {
	if _, traits := a.config.Protocol.Describe(); traits.Rotates || !traits.TimesRequests {
		return nil
	}
	omits := a.voting.omitsSignature(ctx, s, b)
	err := a.evidence.visitEvidence(ctx, s, func(v blocks.DoubleVote) {
		omits = omits || len(b.DoubleVotes()) == 0 && s.TakesDoubleVote(nil, v)
	})
	if err != nil {
		return err
	}
	return stm.Do(ctx, func(tx *stm.Tx) error {
		leader := -1 // a block's Proposer would not do, since a leader may sign with any of its keys
		if replica := a.replica.Get(tx); replica != nil {
			leader = replica.Status(tx).Leader
		}
		a.omissions.Set(tx, a.omissions.Get(tx).after(leader, omits))
		return nil
	})
}
