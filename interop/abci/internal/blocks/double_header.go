package blocks

import (
	"errors"
	"fmt"

	cometkeys "github.com/cometbft/cometbft/crypto/ed25519"
	typespb "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/synodkit/synod/chain/sign"
)

// PrecommitBytesMax bounds each precommit of a DoubleHeader.
const PrecommitBytesMax = 512

// ErrFalseEvidence says that evidence does not prove what it states.
var ErrFalseEvidence = errors.New("the evidence is false")

// DoubleHeader shows that a key has signed two headers for one height. Their rounds do not matter: a
// light client accepts any, and a correct validator signs only the decided block.
type DoubleHeader struct {
	_             struct{} `cbor:",toarray"`
	Key           sign.PublicKey
	Height        int64
	First, Second []byte // precommits in protobuf
}

// NewDoubleHeader pairs two precommits. It verifies nothing.
func NewDoubleHeader(key sign.PublicKey, first, second *typespb.Vote) DoubleHeader {
	return DoubleHeader{Key: key, Height: first.Height, First: encodePrecommit(first), Second: encodePrecommit(second)}
}

// encodePrecommit keeps only the signature, what it covers, and the extension: see SignedBefore.
func encodePrecommit(v *typespb.Vote) []byte {
	signed := typespb.Vote{Type: v.Type, Height: v.Height, Round: v.Round, BlockID: v.BlockID, Timestamp: v.Timestamp, Signature: v.Signature}
	signed.Extension = v.Extension
	raw, _ := signed.Marshal() // it fails on a time that cannot be signed, and VerifyPrecommit then does too
	return raw
}

// VerifyPrecommit decodes one precommit of d, and checks its height and signature.
func (r *Rules) VerifyPrecommit(d DoubleHeader, raw []byte) (v typespb.Vote, _ error) {
	if len(raw) > PrecommitBytesMax {
		return v, fmt.Errorf("a precommit of %d bytes, limit is %d", len(raw), PrecommitBytesMax)
	}
	if err := v.Unmarshal(raw); err != nil {
		return v, err
	}
	if _, err := types.BlockIDFromProto(&v.BlockID); err != nil { // VoteSignBytes would panic
		return v, err
	}
	if v.Type != typespb.PrecommitType || v.Height != d.Height || len(v.BlockID.Hash) == 0 {
		return v, fmt.Errorf("a vote is no precommit for a header at height %d", d.Height)
	}
	if !cometkeys.PubKey(d.Key[:]).VerifySignature(types.VoteSignBytes(r.genesis.Request.ChainId, &v), v.Signature) {
		return v, sign.ErrSignature
	}
	return v, nil
}

// SignedPrecommit returns nil unless the vote has a signature for a header.
func (v Vote) SignedPrecommit() *typespb.Vote {
	signature, forNil := v.Block.splitSignature(v.Signature)
	if !v.Block.IsHeader() || forNil || len(signature) == 0 {
		return nil
	}
	signed := v.Block.precommit(false)
	signed.Signature = signature
	return signed
}
