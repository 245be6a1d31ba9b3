package blocks

import (
	"time"

	"github.com/cometbft/cometbft/crypto/merkle"
	typespb "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/synodkit/synod/chain"
)

// The leaves of a header's Merkle tree, as in types.Header.Hash.
const (
	headerLeaves = 14
	timeLeaf     = 3
)

// timeProof shows a header's time. The header itself cannot serve, since a forger chooses its size.
type timeProof struct {
	_              struct{} `cbor:",toarray"`
	Leaf, LeafHash []byte
	Aunts          [][]byte
}

// ProveTime returns an encoded timeProof, or nil without a header. A field that has no encoding spoils the proof.
func ProveTime(h *types.Header) []byte {
	if h == nil {
		return nil
	}
	leaf := func(m proto.Message) []byte {
		raw, _ := proto.Marshal(m)
		return raw
	}
	fields := h.ToProto()
	version, _ := fields.Version.Marshal()
	parent, _ := fields.LastBlockId.Marshal()
	leaves := [][]byte{version, leaf(wrapperspb.String(h.ChainID)), leaf(wrapperspb.Int64(h.Height)), leaf(timestamppb.New(h.Time)), parent}
	for _, field := range [][]byte{
		h.LastCommitHash, h.DataHash, h.ValidatorsHash, h.NextValidatorsHash, h.ConsensusHash,
		h.AppHash, h.LastResultsHash, h.EvidenceHash, h.ProposerAddress,
	} {
		leaves = append(leaves, leaf(wrapperspb.Bytes(field)))
	}
	_, proofs := merkle.ProofsFromByteSlices(leaves)
	return Encode(timeProof{Leaf: leaves[timeLeaf], LeafHash: proofs[timeLeaf].LeafHash, Aunts: proofs[timeLeaf].Aunts})
}

// SignedBefore reports whether a precommit may be older than a time. A light client ignores a precommit's
// own date, so that of its header counts too if the extension is a timeProof.
func SignedBefore(v typespb.Vote, limit time.Time) bool {
	if !v.Timestamp.Before(limit) {
		return false
	}
	var p timeProof
	var made timestamppb.Timestamp
	if chain.Unmarshal(v.Extension, &p) != nil || proto.Unmarshal(p.Leaf, &made) != nil {
		return true
	}
	path := merkle.Proof{Total: headerLeaves, Index: timeLeaf, LeafHash: p.LeafHash, Aunts: p.Aunts}
	return path.ValidateBasic() != nil || path.Verify(v.BlockID.Hash, p.Leaf) != nil || made.AsTime().Before(limit)
}
