package blocks

import (
	"cmp"
	"fmt"
	"time"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
)

// Block is the payload of a decision that is not a filler.
type Block struct {
	_         struct{} `cbor:",toarray"`
	Height    int64
	Time      int64 // Unix nanoseconds
	Previous  chain.Hash
	Proposer  sign.PublicKey
	Txs       [][]byte
	Signature []byte
	Commit    *LastCommit // nil at version 0
	Extra     *BlockExtra // nil before version 2

	// These are as in BlockID. They follow from the rest, and are not encoded.
	Hash    chain.Hash `cbor:"-"`
	payload chain.Hash
}

// DecodeBlock leaves the hash of a block of version 2 to the caller: see State.HashOf.
func DecodeBlock(payload []byte) (b Block, err error) {
	err = chain.Unmarshal(payload, &b)
	if b.Extra == nil {
		b.Hash = chain.HashOf(payload)
	} else {
		b.payload = chain.HashOf(payload)
	}
	return b, err
}

// SignedContent returns the bytes that the proposer signs.
func (b Block) SignedContent() []byte {
	b.Signature = nil
	hash := Digest(b)
	return hash[:]
}

// TimeOf returns the time of a record in UTC.
func TimeOf(unixNano int64) time.Time { return time.Unix(0, unixNano).UTC() }

// NextBlock decodes a payload and makes the checks that need neither a clock nor the application.
func (r *Rules) NextBlock(s State, payload []byte) (Block, error) {
	b, err := DecodeBlock(payload)
	switch {
	case err != nil:
		return b, err
	case b.Height != s.Height+1 || b.Previous != s.Hash:
		return b, fmt.Errorf("block %d on %v does not follow block %d, %v", b.Height, b.Previous, s.Height, s.Hash)
	case b.Time <= s.Time:
		return b, fmt.Errorf("block time %v is not after %v", TimeOf(b.Time), TimeOf(s.Time))
	case s.Validators.Power(b.Proposer) == 0:
		return b, fmt.Errorf("proposer %v is not a validator", b.Proposer)
	}
	if err := cmp.Or(s.checkCommit(b.Commit), s.checkVersion(b), CheckSize(b.Txs, s.TxRoom(b.Version()))); err != nil {
		return b, err
	}
	b.Hash = s.HashOf(r.genesis.Request.ChainId, b)
	return b, r.Domain("block").Verify(b.Proposer, b.SignedContent(), b.Signature)
}

// FinalizeRequest describes the next block.
func (s State) FinalizeRequest(b Block) *pb.FinalizeBlockRequest {
	r := &pb.FinalizeBlockRequest{
		Txs: b.Txs, Hash: b.Hash[:], Height: b.Height, SyncingToHeight: b.Height, Time: TimeOf(b.Time),
		NextValidatorsHash: s.Next.Comet().Hash(), ProposerAddress: AddressOf(b.Proposer), DecidedLastCommit: s.commitInfo(b),
	}
	for _, o := range s.Offences {
		r.Misbehavior = append(r.Misbehavior, pb.Misbehavior{
			Type: pb.MISBEHAVIOR_TYPE_DUPLICATE_VOTE, Validator: o.Validator.proto(), Height: o.Height, Time: TimeOf(o.Time), TotalVotingPower: o.TotalPower,
		})
	}
	return r
}

// ProcessRequest describes the next block to ProcessProposal.
func (s State) ProcessRequest(b Block) *pb.ProcessProposalRequest {
	f := s.FinalizeRequest(b)
	return &pb.ProcessProposalRequest{
		Txs: f.Txs, Hash: f.Hash, Height: f.Height, Time: f.Time, ProposedLastCommit: f.DecidedLastCommit,
		Misbehavior: f.Misbehavior, NextValidatorsHash: f.NextValidatorsHash, ProposerAddress: f.ProposerAddress,
	}
}

// PrepareRequest takes the votes of the block's commit, if it has one.
func (s State) PrepareRequest(b Block, votes []Vote) *pb.PrepareProposalRequest {
	f := s.FinalizeRequest(b)
	r := &pb.PrepareProposalRequest{
		MaxTxBytes: s.TxRoom(b.Version()), Txs: f.Txs, Height: f.Height, Time: f.Time,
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
