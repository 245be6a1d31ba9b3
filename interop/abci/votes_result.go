package abci

import (
	"context"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
)

// voteResult says what a block has led to at one validator. A block is proposed only on results that
// a quorum has. Otherwise a part of the validators could promise to vote for a block that the others
// never accept, and under some protocols no rollback would release them.
type voteResult struct {
	_         struct{} `cbor:",toarray"`
	Signed    int64    // Unix nanoseconds; a later result replaces an earlier one; 0 before the execution
	State     chain.Hash
	AppHash   []byte // its beginning, for reports
	Signature []byte
}

const shownHashBytes = 32

// resultContent is signed in every vote of version 2, even before there is a result. A precommit covers
// neither the genesis nor Block.Extended, so a relay could otherwise strip a vote of its extension.
func (v vote) resultContent() []byte {
	v.Result.Signature = nil
	content := append(encode(v.Block), encode(v.Result)...)
	if v.Block.isHeader() {
		content = append(content, v.Signature...)
	}
	return content
}

// sendResult completes this node's vote for the block that has led to a state, if it has one.
func (vt *voting) sendResult(ctx context.Context, v vote, s state) error {
	if v.Key != vt.config.Key.Public() || v.Block != s.lastID() {
		return nil
	}
	v.Result = voteResult{Signed: env.Now(ctx).UnixNano(), State: s.blockDigest(), AppHash: s.AppHash[:min(len(s.AppHash), shownHashBytes)]}
	v.Result.Signature = vt.rules.domain("result").Sign(vt.config.Key, v.resultContent())
	return vt.addVotes(ctx, v)
}

func (r *rules) verifyResult(v vote) error {
	switch result := v.Result; {
	case len(result.AppHash) > shownHashBytes:
		return fmt.Errorf("an app hash of %d bytes, limit is %d", len(result.AppHash), shownHashBytes)
	case !v.Block.isHeader() && result.Signed == 0 && result.State == chain.Hash{} && len(result.AppHash)+len(result.Signature) == 0:
		return nil
	}
	return r.domain("result").Verify(v.Key, v.resultContent(), v.Result.Signature)
}

// agreement returns the power that has the results of s, and the votes with others.
func (all voteSet) agreement(s state) (power int64, dissent []vote) {
	own := s.blockDigest()
	for _, signer := range s.Last {
		if v := all[signer.Key]; v.Result.State == own {
			power += signer.Power
		} else if v.Block.Height == s.Height && v.Result.Signed != 0 {
			dissent = append(dissent, v)
		}
	}
	return power, dissent
}

// explainVotes returns a clause for the report of a stall if the next block lacks its commit.
func (vt *voting) explainVotes(ctx context.Context) string {
	s, all := vt.view.Load(ctx), vt.votes.Load(ctx)
	_, signed := all.tally(s.Last, s.lastID(), vt.verdicts.Load(ctx).notRejected)
	agreed, dissent := all.agreement(s)
	if !s.needsCommit() || min(signed, agreed) >= vt.rules.quorum(s.Last) {
		return ""
	}
	text := fmt.Sprintf("; block %d with app hash %X is signed by power %d of %d, want %d", s.Height, s.AppHash, min(signed, agreed), s.Last.total(), vt.rules.quorum(s.Last))
	if len(dissent) > 0 {
		text += fmt.Sprintf("; the results differ at %d of the validators, such as %X with app hash %X", len(dissent), addressOf(dissent[0].Key), dissent[0].Result.AppHash)
	}
	return text
}
