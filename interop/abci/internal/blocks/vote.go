package blocks

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	cometkeys "github.com/cometbft/cometbft/crypto/ed25519"
	typespb "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/p2p"
)

// BlockID is the signed content of a vote.
type BlockID struct {
	_            struct{} `cbor:",toarray"`
	Height, Time int64
	Hash         chain.Hash
	Extended     bool       // the vote has an extension
	Payload      chain.Hash // the hash of the payload; zero before version 2, where Hash is that
}

// LastID returns the ID of the last block.
func (s State) LastID() BlockID {
	return s.IDOf(Block{Height: s.Height, Time: s.Time, Hash: s.Hash, payload: s.Extra.Payload})
}

// IDOf returns the ID of the next block.
func (s State) IDOf(b Block) BlockID {
	return BlockID{Height: b.Height, Time: b.Time, Hash: b.Hash, Extended: s.ExtendsVotes(b.Height), Payload: b.payload}
}

// Vote is a validator's signature of a decided block, for the commit in the next one. The votes of
// consensus cannot serve: a validator that is not among the fastest quorum may never cast one.
type Vote struct {
	_                             struct{} `cbor:",toarray"`
	Key                           sign.PublicKey
	Block                         BlockID
	Signature                     []byte
	Extension, ExtensionSignature []byte
	Result                        VoteResult

	From p2p.PeerID `cbor:"-"` // the peer that has sent it to this node
}

// Announcement returns the fields by which votes are compared.
func (v Vote) Announcement() Vote {
	return Vote{Key: v.Key, Block: v.Block, Result: VoteResult{Signed: v.Result.Signed}}
}

// Replaces reports whether v is for a later block than old, or has a later result for the same one.
func (v Vote) Replaces(old Vote) bool {
	return v.Block.Height > old.Block.Height || v.Block == old.Block && v.Result.Signed > old.Result.Signed
}

// VoteSet has the newest verified vote of each validator. It is immutable. Older votes are of no use,
// since a correct validator's next vote shows that their commit has been decided.
type VoteSet map[sign.PublicKey]Vote

// ValidatorKeys returns the validators of the last block and of the next two.
func (s State) ValidatorKeys() map[sign.PublicKey]bool {
	keys := map[sign.PublicKey]bool{}
	for _, set := range []Validators{s.Last, s.Validators, s.Next} {
		for _, v := range set {
			keys[v.Key] = true
		}
	}
	return keys
}

// Tally returns one vote for each signer, or the zero vote if it has none that counts.
func (all VoteSet) Tally(signers Validators, id BlockID, counts func(sign.PublicKey) bool) (votes []Vote, power int64) {
	votes = make([]Vote, len(signers))
	for i, signer := range signers {
		if v := all[signer.Key]; v.Block == id && counts(signer.Key) {
			votes[i], power = v, power+signer.Power
		}
	}
	return votes, power
}

// ExtensionBytesMax bounds the extension of one vote.
const ExtensionBytesMax = 1 << 20

// ExtendsVotes reports whether the votes for a block have extensions. The states before and after
// the block agree on that.
func (s State) ExtendsVotes(height int64) bool {
	from := s.ConsensusParams().Feature.VoteExtensionsEnableHeight
	return from > 0 && height >= from
}

// ExtensionContent has CometBFT's format, because applications verify these signatures themselves.
func (r *Rules) ExtensionContent(v Vote) []byte {
	return types.VoteExtensionSignBytes(r.genesis.Request.ChainId, &typespb.Vote{Height: v.Block.Height, Extension: v.Extension})
}

// VerifyVote checks a vote's sizes and signatures, but not that its key is a validator's.
func (r *Rules) VerifyVote(v Vote) error {
	switch {
	case len(v.Extension) > ExtensionBytesMax:
		return fmt.Errorf("an extension of %d bytes, limit is %d", len(v.Extension), ExtensionBytesMax)
	case !v.Block.Extended && len(v.Extension)+len(v.ExtensionSignature) > 0:
		return errors.New("an extension that the vote does not announce")
	case v.Block.Extended && !cometkeys.PubKey(v.Key[:]).VerifySignature(r.ExtensionContent(v), v.ExtensionSignature):
		return fmt.Errorf("the extension: %w", sign.ErrSignature)
	}
	signature, forNil := v.Block.splitSignature(v.Signature)
	if !cometkeys.PubKey(v.Key[:]).VerifySignature(r.VoteContent(v.Block, forNil), signature) {
		return sign.ErrSignature
	}
	return r.verifyResult(v)
}

// ShortID names a vote in the offer of a relay.
func (v Vote) ShortID() uint64 {
	content := slices.Concat(v.Key[:], v.Block.Hash[:])
	hash := chain.HashOf(binary.BigEndian.AppendUint64(content, uint64(v.Result.Signed)))
	return binary.BigEndian.Uint64(hash[:])
}

// VoteResult says what a block has led to at one validator. A block is proposed only on results that
// a quorum has. Otherwise a part of the validators could promise to vote for a block that the others
// never accept, and under some protocols no rollback would release them.
type VoteResult struct {
	_         struct{} `cbor:",toarray"`
	Signed    int64    // Unix nanoseconds; a later result replaces an earlier one; 0 before the execution
	State     chain.Hash
	AppHash   []byte // its beginning, for reports
	Signature []byte
}

// ShownHashBytes bounds VoteResult.AppHash.
const ShownHashBytes = 32

// ResultContent is signed in every vote of version 2, even before there is a result. A precommit covers
// neither the genesis nor Block.Extended, so a relay could otherwise strip a vote of its extension.
func (v Vote) ResultContent() []byte {
	v.Result.Signature = nil
	content := append(Encode(v.Block), Encode(v.Result)...)
	if v.Block.IsHeader() {
		content = append(content, v.Signature...)
	}
	return content
}

func (r *Rules) verifyResult(v Vote) error {
	switch result := v.Result; {
	case len(result.AppHash) > ShownHashBytes:
		return fmt.Errorf("an app hash of %d bytes, limit is %d", len(result.AppHash), ShownHashBytes)
	case !v.Block.IsHeader() && result.Signed == 0 && result.State == chain.Hash{} && len(result.AppHash)+len(result.Signature) == 0:
		return nil
	}
	return r.Domain("result").Verify(v.Key, v.ResultContent(), v.Result.Signature)
}

// Agreement returns the power that has the results of s, and the votes with others.
func (all VoteSet) Agreement(s State) (power int64, dissent []Vote) {
	own := s.BlockDigest()
	for _, signer := range s.Last {
		if v := all[signer.Key]; v.Result.State == own {
			power += signer.Power
		} else if v.Block.Height == s.Height && v.Result.Signed != 0 {
			dissent = append(dissent, v)
		}
	}
	return power, dissent
}
