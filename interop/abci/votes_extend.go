package abci

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	typespb "github.com/cometbft/cometbft/api/cometbft/types/v1"
	cometkeys "github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/types"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/stm"
)

const extensionBytesMax = 1 << 20

// extendsVotes reports whether the votes for a block have extensions. The states before and after
// the block agree on that.
func (s state) extendsVotes(height int64) bool {
	from := s.params().Feature.VoteExtensionsEnableHeight
	return from > 0 && height >= from
}

// extensionContent has CometBFT's format, because applications verify these signatures themselves.
func (r *rules) extensionContent(v vote) []byte {
	return types.VoteExtensionSignBytes(r.genesis.request.ChainId, &typespb.Vote{Height: v.Block.Height, Extension: v.Extension})
}

func (vt *voting) extendVote(v *vote, s state, b block) error {
	f := vt.rules.reportable(s).finalizeRequest(b)
	r, err := vt.app.ExtendVote(&pb.ExtendVoteRequest{
		Hash: f.Hash, Height: f.Height, Time: f.Time, Txs: f.Txs, ProposedLastCommit: f.DecidedLastCommit,
		Misbehavior: f.Misbehavior, NextValidatorsHash: f.NextValidatorsHash, ProposerAddress: f.ProposerAddress,
	})
	if err != nil {
		return err
	}
	if v.Extension = r.VoteExtension; len(v.Extension) > extensionBytesMax {
		return fmt.Errorf("%w: ExtendVote returned %d bytes, limit is %d", ErrApplication, len(v.Extension), extensionBytesMax)
	}
	v.ExtensionSignature = vt.signRaw(vt.rules.extensionContent(*v))
	return nil
}

func (r *rules) verifyVote(v vote) error {
	switch {
	case len(v.Extension) > extensionBytesMax:
		return fmt.Errorf("an extension of %d bytes, limit is %d", len(v.Extension), extensionBytesMax)
	case !v.Block.Extended && len(v.Extension)+len(v.ExtensionSignature) > 0:
		return errors.New("an extension that the vote does not announce")
	case v.Block.Extended && !cometkeys.PubKey(v.Key[:]).VerifySignature(r.extensionContent(v), v.ExtensionSignature):
		return fmt.Errorf("the extension: %w", sign.ErrSignature)
	}
	signature, forNil := v.Block.splitSignature(v.Signature)
	if !cometkeys.PubKey(v.Key[:]).VerifySignature(r.voteContent(v.Block, forNil), signature) {
		return sign.ErrSignature
	}
	return r.verifyResult(v)
}

// withoutLongest blanks the votes with the longest extensions, as far as a quorum remains. votes has an
// element for each signer.
func withoutLongest(votes []vote, signers validators, quorum int64) []vote {
	var present []int
	spare := -quorum
	for i, v := range votes {
		if v.Signature != nil {
			present = append(present, i)
			spare += signers[i].Power
		}
	}
	slices.SortStableFunc(present, func(i, j int) int { return cmp.Compare(len(votes[j].Extension), len(votes[i].Extension)) })
	kept := slices.Clone(votes)
	for _, i := range present {
		if signers[i].Power <= spare {
			spare -= signers[i].Power
			kept[i] = vote{}
		}
	}
	return kept
}

// verdicts has the application's answers to the extensions of one block.
type verdicts map[sign.PublicKey]bool

func (vs verdicts) accepted(key sign.PublicKey) bool    { return vs[key] }
func (vs verdicts) open(key sign.PublicKey) bool        { _, given := vs[key]; return !given }
func (vs verdicts) notRejected(key sign.PublicKey) bool { return vs[key] || vs.open(key) }

// verifyExtensions has the application of a possible next proposer judge the extensions of a decided
// block, which ABCI allows only before FinalizeBlock. The wait for them is bounded, since peers cannot
// fetch the decision from this node meanwhile.
func (vt *voting) verifyExtensions(ctx context.Context, s state, b block) (verdicts, error) {
	id, self, now := s.idOf(b), vt.config.Key.Public(), env.Now(ctx)
	if !id.Extended || s.Next.power(self) == 0 {
		return nil, nil
	}
	deadline, given := now.Add(vt.config.CommitWait), verdicts{self: true}
	old := now.Sub(timeOf(b.Time)) > vt.config.stallTime() // the node is catching up
	for {
		fresh, err := stm.Query(ctx, func(tx *stm.Tx) []vote {
			all := vt.votes.Get(tx)
			fresh, power := all.tally(s.Validators, id, given.open)
			_, accepted := all.tally(s.Validators, id, given.accepted)
			complete := accepted >= vt.rules.quorum(s.Validators) && !vt.awaitsVote(all, s.Validators, id)
			tx.Check(power > 0 || complete || old || vt.passed(all, s.Validators, id) || env.Reached(tx, deadline))
			return slices.DeleteFunc(fresh, func(v vote) bool { return v.Signature == nil })
		})
		if len(fresh) == 0 {
			return given, err
		}
		for _, v := range fresh {
			if given[v.Key], err = vt.verifyExtension(v); err != nil {
				return nil, err
			}
		}
	}
}

// keepVerdicts records the result of verifyExtensions for the next proposal.
func (vt *voting) keepVerdicts(ctx context.Context, given verdicts) { set(ctx, &vt.verdicts, given) }

func (vt *voting) verifyExtension(v vote) (accepted bool, _ error) {
	r, err := vt.app.VerifyVoteExtension(&pb.VerifyVoteExtensionRequest{
		Hash: v.Block.Hash[:], Height: v.Block.Height, ValidatorAddress: addressOf(v.Key), VoteExtension: v.Extension,
	})
	switch {
	case err != nil:
		return false, err
	case r.IsStatusUnknown():
		return false, fmt.Errorf("%w: VerifyVoteExtension returned status UNKNOWN", ErrApplication)
	case !r.IsAccepted():
		vt.config.Report(fmt.Errorf("abci: the application rejects the vote extension of %X for block %d", addressOf(v.Key), v.Block.Height))
	}
	return r.IsAccepted(), nil
}
