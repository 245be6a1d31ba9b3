package abci

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
)

// sendResult completes this node's vote for the block that has led to a state, if it has one.
func (vt *voting) sendResult(ctx context.Context, v blocks.Vote, s blocks.State) error {
	if v.Key != vt.config.Key.Public() || v.Block != s.LastID() {
		return nil
	}
	v.Result = blocks.VoteResult{Signed: env.Now(ctx).UnixNano(), State: s.BlockDigest(), AppHash: s.AppHash[:min(len(s.AppHash), blocks.ShownHashBytes)]}
	v.Result.Signature = vt.rules.Domain("result").Sign(vt.config.Key, v.ResultContent())
	return vt.addVotes(ctx, v)
}

// explainVotes returns a clause for the report of a stall if the next block lacks its commit.
func (vt *voting) explainVotes(ctx context.Context) string {
	s, all := vt.view.Load(ctx), vt.votes.Load(ctx)
	_, signed := all.Tally(s.Last, s.LastID(), vt.verdicts.Load(ctx).notRejected)
	agreed, dissent := all.Agreement(s)
	if !s.NeedsCommit() || min(signed, agreed) >= vt.rules.Quorum(s.Last) {
		return ""
	}
	text := fmt.Sprintf("; block %d with app hash %X is signed by power %d of %d, want %d", s.Height, s.AppHash, min(signed, agreed), s.Last.Total(), vt.rules.Quorum(s.Last))
	if len(dissent) > 0 {
		text += fmt.Sprintf("; the results differ at %d of the validators, such as %X with app hash %X", len(dissent), blocks.AddressOf(dissent[0].Key), dissent[0].Result.AppHash)
	}
	return text
}
