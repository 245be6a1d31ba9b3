package abci

import (
	"cmp"
	"fmt"
	"time"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
)

// block is the payload of a decision that is not a filler.
type block struct {
	_         struct{} `cbor:",toarray"`
	Height    int64
	Time      int64 // Unix nanoseconds
	Previous  chain.Hash
	Proposer  sign.PublicKey
	Txs       [][]byte
	Signature []byte
	Commit    *lastCommit // nil at version 0
	Extra     *blockExtra // nil before version 2

	hash, payload chain.Hash // as in blockID
}

// decodeBlock leaves the hash of a block of version 2 to the caller: see state.hashOf.
func decodeBlock(payload []byte) (b block, err error) {
	err = chain.Unmarshal(payload, &b)
	if b.Extra == nil {
		b.hash = chain.HashOf(payload)
	} else {
		b.payload = chain.HashOf(payload)
	}
	return b, err
}

func (b block) signedContent() []byte {
	b.Signature = nil
	hash := digest(b)
	return hash[:]
}

func timeOf(unixNano int64) time.Time { return time.Unix(0, unixNano).UTC() }

// nextBlock decodes a payload and makes the checks that need neither a clock nor the application.
func (r *rules) nextBlock(s state, payload []byte) (block, error) {
	b, err := decodeBlock(payload)
	switch {
	case err != nil:
		return b, err
	case b.Height != s.Height+1 || b.Previous != s.Hash:
		return b, fmt.Errorf("block %d on %v does not follow block %d, %v", b.Height, b.Previous, s.Height, s.Hash)
	case b.Time <= s.Time:
		return b, fmt.Errorf("block time %v is not after %v", timeOf(b.Time), timeOf(s.Time))
	case s.Validators.power(b.Proposer) == 0:
		return b, fmt.Errorf("proposer %v is not a validator", b.Proposer)
	}
	if err := cmp.Or(s.checkCommit(b.Commit), s.checkVersion(b), checkSize(b.Txs, s.txRoom(b.version()))); err != nil {
		return b, err
	}
	b.hash = s.hashOf(r.genesis.request.ChainId, b)
	return b, r.domain("block").Verify(b.Proposer, b.signedContent(), b.Signature)
}

// finalizeRequest describes the next block.
func (s state) finalizeRequest(b block) *pb.FinalizeBlockRequest {
	r := &pb.FinalizeBlockRequest{
		Txs: b.Txs, Hash: b.hash[:], Height: b.Height, SyncingToHeight: b.Height, Time: timeOf(b.Time),
		NextValidatorsHash: s.Next.comet().Hash(), ProposerAddress: addressOf(b.Proposer), DecidedLastCommit: s.commitInfo(b),
	}
	for _, o := range s.Offences {
		r.Misbehavior = append(r.Misbehavior, pb.Misbehavior{
			Type: pb.MISBEHAVIOR_TYPE_DUPLICATE_VOTE, Validator: o.Validator.proto(), Height: o.Height, Time: timeOf(o.Time), TotalVotingPower: o.TotalPower,
		})
	}
	return r
}

func (s state) processRequest(b block) *pb.ProcessProposalRequest {
	f := s.finalizeRequest(b)
	return &pb.ProcessProposalRequest{
		Txs: f.Txs, Hash: f.Hash, Height: f.Height, Time: f.Time, ProposedLastCommit: f.DecidedLastCommit,
		Misbehavior: f.Misbehavior, NextValidatorsHash: f.NextValidatorsHash, ProposerAddress: f.ProposerAddress,
	}
}

// prepareRequest takes the votes of the block's commit, if it has one.
func (s state) prepareRequest(b block, votes []vote) *pb.PrepareProposalRequest {
	f := s.finalizeRequest(b)
	r := &pb.PrepareProposalRequest{
		MaxTxBytes: s.txRoom(b.version()), Txs: f.Txs, Height: f.Height, Time: f.Time,
		Misbehavior: f.Misbehavior, NextValidatorsHash: f.NextValidatorsHash, ProposerAddress: f.ProposerAddress,
	}
	for _, v := range f.DecidedLastCommit.Votes {
		r.LocalLastCommit.Votes = append(r.LocalLastCommit.Votes, pb.ExtendedVoteInfo{Validator: v.Validator, BlockIdFlag: v.BlockIdFlag})
	}
	for i, v := range votes {
		r.LocalLastCommit.Votes[i].VoteExtension, r.LocalLastCommit.Votes[i].ExtensionSignature = v.Extension, v.ExtensionSignature
	}
	return r
}
