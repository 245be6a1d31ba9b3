package abci

import (
	"cmp"
	"crypto/ed25519"

	typespb "github.com/cometbft/cometbft/api/cometbft/types/v1"
	"github.com/cometbft/cometbft/types"

	"github.com/synodkit/synod/chain"
)

// cometBlock returns the next block in CometBFT's format. From version 2 on validators sign its header,
// which must therefore depend on nothing but b and the state that b confirms.
func (s state) cometBlock(chainID string, b block) *types.Block {
	_, signatures := b.lastSignatures(s)
	params := s.withAppVersion(b).params()
	shown := types.MakeBlock(b.Height, types.ToTxs(b.Txs), cometCommit(s.lastID(), s.Last, signatures), []types.Evidence{})
	shown.Version.App = params.Version.App
	shown.Populate(shown.Version, chainID, timeOf(b.Time), s.lastID().comet(),
		s.Validators.comet().Hash(), s.Next.comet().Hash(), params.Hash(), s.AppHash, s.Results, addressOf(b.Proposer))
	return shown
}

// hashOf returns the hash of the next block.
func (s state) hashOf(chainID string, b block) chain.Hash {
	if b.Extra == nil {
		return b.hash
	}
	return chain.Hash(s.cometBlock(chainID, b).Hash())
}

// isHeader reports whether the block has version 2, so that Hash is that of CometBFT's header.
func (id blockID) isHeader() bool { return id.Payload != chain.Hash{} }

func (id blockID) payloadHash() chain.Hash { return cmp.Or(id.Payload, id.Hash) }

// comet describes a block whose only part is its payload. A precommit thus also covers what the header
// has no field for, such as the digest of the state. Before the first block, the ID is empty.
func (id blockID) comet() types.BlockID {
	if id.Hash == (chain.Hash{}) {
		return types.BlockID{}
	}
	part := id.payloadHash()
	return types.BlockID{Hash: id.Hash[:], PartSetHeader: types.PartSetHeader{Total: 1, Hash: part[:]}}
}

// nilMark follows the signature of a precommit for nil. See headerSigner for who casts one.
const nilMark = 0

// splitSignature takes the signature of a vote, and returns it without its mark.
func (id blockID) splitSignature(marked []byte) (signature []byte, forNil bool) {
	if id.isHeader() && len(marked) == ed25519.SignatureSize+1 && marked[ed25519.SignatureSize] == nilMark {
		return marked[:ed25519.SignatureSize], true
	}
	return marked, false
}

// precommit returns CometBFT's vote for a block, without its signer. It has round 0 and the block's
// time, so a validator's signature is the same whenever it is made.
func (id blockID) precommit(forNil bool) *typespb.Vote {
	v := &typespb.Vote{Type: types.PrecommitType, Height: id.Height, Timestamp: timeOf(id.Time)}
	if !forNil {
		shown := id.comet()
		v.BlockID = shown.ToProto()
	}
	return v
}

// voteContent returns the bytes that a vote's signature is of.
func (r *rules) voteContent(id blockID, forNil bool) []byte {
	if !id.isHeader() {
		return r.domain("commit").Message(encode(id))
	}
	return types.VoteSignBytes(r.genesis.request.ChainId, id.precommit(forNil))
}

// cometCommit takes one signature for each signer, which is empty for an absent one.
func cometCommit(id blockID, signers validators, signatures [][]byte) *types.Commit {
	commit := &types.Commit{BlockID: id.comet(), Signatures: []types.CommitSig{}}
	if len(signers) > 0 {
		commit.Height = id.Height
	}
	for i, marked := range signatures {
		if len(marked) == 0 {
			commit.Signatures = append(commit.Signatures, types.NewCommitSigAbsent())
			continue
		}
		signature, forNil := id.splitSignature(marked)
		shown := types.CommitSig{BlockIDFlag: types.BlockIDFlagCommit, ValidatorAddress: addressOf(signers[i].Key), Signature: signature}
		if forNil {
			shown.BlockIDFlag = types.BlockIDFlagNil
		}
		if id.isHeader() {
			shown.Timestamp = timeOf(id.Time)
		}
		commit.Signatures = append(commit.Signatures, shown)
	}
	return commit
}

// withoutNil blanks the precommits for nil, which prove nothing about a block.
func (id blockID) withoutNil(signatures [][]byte) [][]byte {
	kept := make([][]byte, len(signatures))
	for i, marked := range signatures {
		if _, forNil := id.splitSignature(marked); !forNil {
			kept[i] = marked
		}
	}
	return kept
}
