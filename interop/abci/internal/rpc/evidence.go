package rpc

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"

	results "github.com/cometbft/cometbft/rpc/core/types"
	jsonrpc "github.com/cometbft/cometbft/rpc/jsonrpc/types"
	"github.com/cometbft/cometbft/types"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/interop/abci/internal/blocks"
)

// evidenceJSON takes both of CometBFT's kinds of evidence, with the field names of v0.38 and of v1.0.
type evidenceJSON struct {
	Value struct {
		VoteA *types.Vote `json:"vote_a"`
		VoteB *types.Vote `json:"vote_b"`

		Block    *types.LightBlock `json:"conflicting_block"`
		OldBlock *types.LightBlock `json:"ConflictingBlock"`
	} `json:"value"`
}

// broadcastEvidence answers with a hash of the evidence as this node keeps it.
func (r *Server) broadcastEvidence(c *jsonrpc.Context, e evidenceJSON) (*results.ResultBroadcastEvidence, error) {
	var found []blocks.DoubleHeader
	var err error
	switch forged := cmp.Or(e.Value.Block, e.Value.OldBlock); {
	case e.Value.VoteA != nil && e.Value.VoteB != nil:
		found, err = r.pairVotes(c.Context(), e.Value.VoteA, e.Value.VoteB)
	case forged != nil && forged.SignedHeader != nil && forged.Commit != nil:
		found, err = r.pairCommits(c, forged.Commit, blocks.ProveTime(forged.Header))
	default:
		err = errors.New("the evidence has neither two votes nor a conflicting block")
	}
	if err != nil {
		return nil, err
	}
	hash := blocks.Digest(found)
	err = r.answers.reads.With(c.Context(), 1, func(ctx context.Context) error { return r.accuseAll(ctx, found) })
	return &results.ResultBroadcastEvidence{Hash: hash[:]}, err
}

// accuseAll succeeds if any piece is taken. A forged commit may have false signatures beside its quorum.
func (r *Server) accuseAll(ctx context.Context, found []blocks.DoubleHeader) error {
	refusal := errors.New("no validator of that height has signed both headers")
	for _, d := range found {
		err := r.Accuse(ctx, d)
		if refusal != nil {
			refusal = err
		}
	}
	return refusal
}

func (r *Server) pairVotes(ctx context.Context, first, second *types.Vote) (found []blocks.DoubleHeader, _ error) {
	first.Extension, second.Extension = nil, nil // the application's may be long
	signers, err := r.signersOf(ctx, first.Height)
	for _, v := range signers {
		if bytes.Equal(blocks.AddressOf(v.Key), first.ValidatorAddress) {
			found = append(found, blocks.NewDoubleHeader(v.Key, first.ToProto(), second.ToProto()))
		}
	}
	return found, err
}

// pairCommits returns evidence against those who have signed both a forged commit and the chain's.
func (r *Server) pairCommits(c *jsonrpc.Context, forged *types.Commit, proofOfTime []byte) (found []blocks.DoubleHeader, _ error) {
	own, err1 := r.signedHeader(c, &forged.Height)
	signers, err2 := r.signersOf(c.Context(), forged.Height)
	if err := cmp.Or(err1, err2); err != nil {
		return nil, err
	}
	// A light client finds the key of a signature by its address, or else by its position.
	byAddress := map[string]int{}
	for i, s := range forged.Signatures {
		if _, repeated := byAddress[string(s.ValidatorAddress)]; !repeated && s.BlockIDFlag == types.BlockIDFlagCommit {
			byAddress[string(s.ValidatorAddress)] = i
		}
	}
	for i, s := range own.Commit.Signatures {
		positions := []int{i}
		if j, named := byAddress[string(s.ValidatorAddress)]; named && j != i {
			positions = append(positions, j)
		}
		for _, j := range positions {
			if signsBlock(own.Commit, i) && signsBlock(forged, j) {
				rival := forged.GetVote(int32(j)).ToProto()
				rival.Extension = proofOfTime
				found = append(found, blocks.NewDoubleHeader(signers[i].Key, own.Commit.GetVote(int32(i)).ToProto(), rival))
			}
		}
	}
	return found, nil
}

func signsBlock(c *types.Commit, i int) bool {
	return i < len(c.Signatures) && c.Signatures[i].BlockIDFlag == types.BlockIDFlagCommit
}

// signersOf returns the validators of a block, which may have been pruned.
func (r *Server) signersOf(ctx context.Context, height int64) (signers blocks.Validators, _ error) {
	err := r.answers.reads.With(ctx, 1, func(ctx context.Context) error {
		c, err := r.Blocks.ChargeAt(r.View.Load(ctx), sign.PublicKey{}, height)
		if err != nil {
			return fmt.Errorf("evidence of height %d: %w", height, err)
		}
		epochs, err := r.Blocks.EpochsDownFrom(c.Epoch)
		if err == nil {
			signers = epochs[0].Validators
		}
		return err
	})
	return signers, err
}
