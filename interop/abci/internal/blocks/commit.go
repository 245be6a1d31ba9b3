package blocks

import (
	"bytes"
	"errors"
	"fmt"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	typespb "github.com/cometbft/cometbft/api/cometbft/types/v1"
	cometkeys "github.com/cometbft/cometbft/crypto/ed25519"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
)

// LastCommit is what a block says about the one before: what it has led to, and who has signed it.
// Deciding the block confirms those results.
type LastCommit struct {
	_          struct{} `cbor:",toarray"`
	AppHash    []byte
	State      chain.Hash // see State.BlockDigest
	Signatures [][]byte   // one for each of State.Last; empty for an absent validator
}

var (
	ErrOtherResults = errors.New("the results differ")
	errNoCommit     = errors.New("the block has no last commit")
)

// BlockDigest covers all of a state that does not change between blocks.
func (s State) BlockDigest() chain.Hash {
	s.Decision, s.Reported = 0, nil
	return Digest(s)
}

// NewCommit returns the commit for the next block. It takes one vote for each of s.Last.
func (s State) NewCommit(votes []Vote) *LastCommit {
	return &LastCommit{AppHash: s.AppHash, State: s.BlockDigest(), Signatures: SignaturesOf(votes)}
}

// SignaturesOf returns one signature for each vote, which is nil for the zero vote.
func SignaturesOf(votes []Vote) (signatures [][]byte) {
	for _, v := range votes {
		signatures = append(signatures, v.Signature)
	}
	return signatures
}

// checkCommit checks all of the next block's commit but the signatures.
func (s State) checkCommit(c *LastCommit) error {
	switch {
	case c == nil && s.NeedsCommit():
		return errNoCommit
	case c == nil:
	case !bytes.Equal(c.AppHash, s.AppHash):
		return fmt.Errorf("%w: block %d builds on app hash %.64X, and this node has %X", ErrOtherResults, s.Height+1, c.AppHash, s.AppHash)
	case c.State != s.BlockDigest():
		return fmt.Errorf("%w: block %d builds on other transaction results, validators or parameters than this node has", ErrOtherResults, s.Height+1)
	case len(c.Signatures) != len(s.Last):
		return fmt.Errorf("the last commit has %d entries for %d validators", len(c.Signatures), len(s.Last))
	}
	return nil
}

// Quorum returns the power that a commit needs. It is never more than a decision needs.
func (r *Rules) Quorum(signers Validators) int64 {
	if len(signers) == 0 {
		return 0
	}
	_, traits := r.protocol.Describe()
	total := consensus.Weight(signers.Total())
	if traits.Quorum == nil {
		return int64(consensus.TwoThirds(total))
	}
	return int64(min(traits.Quorum(total), consensus.TwoThirds(total)))
}

// VerifySignatures checks that members of trusted with the needed power have signed a block.
// The signatures are in the order of signers.
func (r *Rules) VerifySignatures(of BlockID, signers Validators, signatures [][]byte, trusted Validators, needed int64) error {
	if len(signatures) != len(signers) {
		return fmt.Errorf("the commit of block %d has %d entries for %d validators", of.Height, len(signatures), len(signers))
	}
	batch := cometkeys.NewBatchVerifier() // it follows ZIP 215, as package sign does
	signed := map[sign.PublicKey]bool{}
	for i, marked := range signatures {
		if len(marked) == 0 {
			continue
		}
		signature, forNil := of.splitSignature(marked)
		if err := batch.Add(cometkeys.PubKey(signers[i].Key[:]), r.VoteContent(of, forNil), signature); err != nil {
			return fmt.Errorf("%w: entry %d in the commit of block %d has %d bytes", sign.ErrSignature, i, of.Height, len(marked))
		}
		signed[signers[i].Key] = true
	}
	var power int64
	for _, v := range trusted {
		if signed[v.Key] {
			power += v.Power
		}
	}
	if power < needed {
		return fmt.Errorf("block %d is signed by power %d of %d, want %d", of.Height, power, trusted.Total(), needed)
	}
	if valid, _ := batch.Verify(); !valid && len(signed) > 0 { // an empty batch fails
		return fmt.Errorf("%w in the commit of block %d", sign.ErrSignature, of.Height)
	}
	return nil
}

// LastSignatures returns one signature for each of before.Last, or nil where the block has none.
func (b Block) LastSignatures(before State) (round int32, signatures [][]byte) {
	signatures = make([][]byte, len(before.Last))
	for i := range signatures {
		if b.Commit != nil && i < len(b.Commit.Signatures) && len(b.Commit.Signatures[i]) > 0 {
			signatures[i] = b.Commit.Signatures[i]
		}
	}
	return 0, signatures
}

// commitInfo lists the signers for the application. A block of version 0 names none, and counts as
// signed by all.
func (s State) commitInfo(b Block) (info pb.CommitInfo) {
	round, signatures := b.LastSignatures(s)
	for i, v := range s.Last {
		flag := typespb.BlockIDFlagCommit
		if b.Commit != nil && signatures[i] == nil {
			flag = typespb.BlockIDFlagAbsent
		}
		info.Votes = append(info.Votes, pb.VoteInfo{Validator: v.proto(), BlockIdFlag: flag})
	}
	info.Round = round
	return info
}

// PowerOf takes one signature for each validator, and returns the power of those that are not empty.
func (vs Validators) PowerOf(signatures [][]byte) (power int64) {
	for i, signature := range signatures {
		if len(signature) > 0 {
			power += vs[i].Power
		}
	}
	return power
}

// WithholdsHeader reports whether a commit rests on so few precommits for nil that all may be faulty.
func (r *Rules) WithholdsHeader(s State, signatures [][]byte) bool {
	forHeader := s.Last.PowerOf(s.LastID().WithoutNil(signatures))
	forNil := s.Last.PowerOf(signatures) - forHeader
	quorum := r.Quorum(s.Last)
	return forNil > 0 && forHeader < quorum && s.Last.Total()-forNil >= quorum
}

// CheckLightQuorum checks that more than two thirds of the power have signed the last header.
func (s State) CheckLightQuorum(signatures [][]byte) error {
	power := s.Last.PowerOf(s.LastID().WithoutNil(signatures))
	if needed := int64(consensus.TwoThirds(consensus.Weight(s.Last.Total()))); power < needed {
		return fmt.Errorf("its header is signed by power %d of %d, want %d", power, s.Last.Total(), needed)
	}
	return nil
}

// VotesIn returns the votes in the commit of the next block.
func (s State) VotesIn(b Block) (votes []Vote) {
	id := s.LastID()
	_, signatures := b.LastSignatures(s)
	for i, signature := range signatures {
		votes = append(votes, Vote{Key: s.Last[i].Key, Block: id, Signature: signature})
	}
	return votes
}

// WitnessPower returns the power that must vouch. Counting one more unit of power makes the default strictly
// more than a third, as in CometBFT.
func (r *Rules) WitnessPower(of Validators) int64 {
	_, traits := r.protocol.Describe()
	total := consensus.Weight(of.Total())
	return int64(min(traits.WitnessWeight(total+1), max(total, 1)))
}
