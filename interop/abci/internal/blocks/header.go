package blocks

import (
	"cmp"
	"crypto/ed25519"

	typespb "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/synodkit/synod/chain"
)

// CometBlock returns the next block in CometBFT's format. From version 2 on validators sign its header,
// which must therefore depend on nothing but b and the state that b confirms.
func (s State) CometBlock(chainID string, b Block) *types.Block {
	_, signatures := b.LastSignatures(s)
	params := s.withAppVersion(b).ConsensusParams()
	shown := types.MakeBlock(b.Height, types.ToTxs(b.Txs), CometCommit(s.LastID(), s.Last, signatures), []types.Evidence{})
	shown.Version.App = params.Version.App
	shown.Populate(shown.Version, chainID, TimeOf(b.Time), s.LastID().Comet(),
		s.Validators.Comet().Hash(), s.Next.Comet().Hash(), params.comet().Hash(), s.AppHash, s.Results, AddressOf(b.Proposer))
	return shown
}

// HashOf returns the hash of the next block.
func (s State) HashOf(chainID string, b Block) chain.Hash {
	if b.Extra == nil {
		return b.Hash
	}
	return chain.Hash(s.CometBlock(chainID, b).Hash())
}

// IsHeader reports whether the block has version 2, so that Hash is that of CometBFT's header.
func (id BlockID) IsHeader() bool { return id.Payload != chain.Hash{} }

// PayloadHash returns the hash of the payload at any version.
func (id BlockID) PayloadHash() chain.Hash { return cmp.Or(id.Payload, id.Hash) }

// Comet describes a block whose only part is its payload. A precommit thus also covers what the header
// has no field for, such as the digest of the state. Before the first block, the ID is empty.
func (id BlockID) Comet() types.BlockID {
	if id.Hash == (chain.Hash{}) {
		return types.BlockID{}
	}
	part := id.PayloadHash()
	return types.BlockID{Hash: id.Hash[:], PartSetHeader: types.PartSetHeader{Total: 1, Hash: part[:]}}
}

// NilMark follows the signature of a precommit for nil. See blockstore.HeaderSigner for who casts one.
const NilMark = 0

// splitSignature takes the signature of a vote, and returns it without its mark.
func (id BlockID) splitSignature(marked []byte) (signature []byte, forNil bool) {
	if id.IsHeader() && len(marked) == ed25519.SignatureSize+1 && marked[ed25519.SignatureSize] == NilMark {
		return marked[:ed25519.SignatureSize], true
	}
	return marked, false
}

// precommit returns CometBFT's vote for a block, without its signer. It has round 0 and the block's
// time, so a validator's signature is the same whenever it is made.
func (id BlockID) precommit(forNil bool) *typespb.Vote {
	v := &typespb.Vote{Type: typespb.PrecommitType, Height: id.Height, Timestamp: TimeOf(id.Time)}
	if !forNil {
		shown := id.Comet()
		v.BlockID = shown.ToProto()
	}
	return v
}

// VoteContent returns the bytes that a vote's signature is of.
func (r *Rules) VoteContent(id BlockID, forNil bool) []byte {
	if !id.IsHeader() {
		return r.Domain("commit").Message(Encode(id))
	}
	return types.VoteSignBytes(r.genesis.Request.ChainId, id.precommit(forNil))
}

// CometCommit takes one signature for each signer, which is empty for an absent one.
func CometCommit(id BlockID, signers Validators, signatures [][]byte) *types.Commit {
	commit := &types.Commit{BlockID: id.Comet(), Signatures: []types.CommitSig{}}
	if len(signers) > 0 {
		commit.Height = id.Height
	}
	for i, marked := range signatures {
		if len(marked) == 0 {
			commit.Signatures = append(commit.Signatures, types.NewCommitSigAbsent())
			continue
		}
		signature, forNil := id.splitSignature(marked)
		shown := types.CommitSig{BlockIDFlag: types.BlockIDFlagCommit, ValidatorAddress: AddressOf(signers[i].Key), Signature: signature}
		if forNil {
			shown.BlockIDFlag = types.BlockIDFlagNil
		}
		if id.IsHeader() {
			shown.Timestamp = TimeOf(id.Time)
		}
		commit.Signatures = append(commit.Signatures, shown)
	}
	return commit
}

// WithoutNil blanks the precommits for nil, which prove nothing about a block.
func (id BlockID) WithoutNil(signatures [][]byte) [][]byte {
	kept := make([][]byte, len(signatures))
	for i, marked := range signatures {
		if _, forNil := id.splitSignature(marked); !forNil {
			kept[i] = marked
		}
	}
	return kept
}
