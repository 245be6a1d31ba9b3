package abci

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	typespb "github.com/cometbft/cometbft/api/cometbft/types/v1"
	cometkeys "github.com/cometbft/cometbft/crypto/ed25519"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
)

// lastCommit is what a block says about the one before: what it has led to, and who has signed it.
// Deciding the block confirms those results.
type lastCommit struct {
	_          struct{} `cbor:",toarray"`
	AppHash    []byte
	State      chain.Hash // see state.blockDigest
	Signatures [][]byte   // one for each of state.Last; empty for an absent validator
}

var (
	errOtherResults = errors.New("the results differ")
	errNoCommit     = errors.New("the block has no last commit")
)

// blockDigest covers all of a state that does not change between blocks.
func (s state) blockDigest() chain.Hash {
	s.Decision, s.Reported = 0, nil
	return digest(s)
}

func (s state) newCommit(votes []vote) *lastCommit {
	return &lastCommit{AppHash: s.AppHash, State: s.blockDigest(), Signatures: signaturesOf(votes)}
}

func signaturesOf(votes []vote) (signatures [][]byte) {
	for _, v := range votes {
		signatures = append(signatures, v.Signature)
	}
	return signatures
}

// checkCommit checks all of the next block's commit but the signatures.
func (s state) checkCommit(c *lastCommit) error {
	switch {
	case c == nil && s.needsCommit():
		return errNoCommit
	case c == nil:
	case !bytes.Equal(c.AppHash, s.AppHash):
		return fmt.Errorf("%w: block %d builds on app hash %.64X, and this node has %X", errOtherResults, s.Height+1, c.AppHash, s.AppHash)
	case c.State != s.blockDigest():
		return fmt.Errorf("%w: block %d builds on other transaction results, validators or parameters than this node has", errOtherResults, s.Height+1)
	case len(c.Signatures) != len(s.Last):
		return fmt.Errorf("the last commit has %d entries for %d validators", len(c.Signatures), len(s.Last))
	}
	return nil
}

// quorum returns the power that a commit needs. It is never more than a decision needs.
func (r *rules) quorum(signers validators) int64 {
	if len(signers) == 0 {
		return 0
	}
	_, traits := r.protocol.Describe()
	total := consensus.Weight(signers.total())
	if traits.Quorum == nil {
		return int64(consensus.TwoThirds(total))
	}
	return int64(min(traits.Quorum(total), consensus.TwoThirds(total)))
}

// verifySignatures checks that members of trusted with the needed power have signed a block.
// The signatures are in the order of signers.
func (r *rules) verifySignatures(of blockID, signers validators, signatures [][]byte, trusted validators, needed int64) error {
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
		if err := batch.Add(cometkeys.PubKey(signers[i].Key[:]), r.voteContent(of, forNil), signature); err != nil {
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
		return fmt.Errorf("block %d is signed by power %d of %d, want %d", of.Height, power, trusted.total(), needed)
	}
	if valid, _ := batch.Verify(); !valid && len(signed) > 0 { // an empty batch fails
		return fmt.Errorf("%w in the commit of block %d", sign.ErrSignature, of.Height)
	}
	return nil
}

// lastSignatures returns one signature for each of before.Last, or nil where the block has none.
func (b block) lastSignatures(before state) (round int32, signatures [][]byte) {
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
func (s state) commitInfo(b block) (info pb.CommitInfo) {
	round, signatures := b.lastSignatures(s)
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

// powerOf takes one signature for each validator, and returns the power of those that are not empty.
func (vs validators) powerOf(signatures [][]byte) (power int64) {
	for i, signature := range signatures {
		if len(signature) > 0 {
			power += vs[i].Power
		}
	}
	return power
}

// nilHoldTimeouts is long enough for the next proposer to take over.
const nilHoldTimeouts = 8

// withholdsHeader reports whether a commit rests on so few precommits for nil that all may be faulty.
func (r *rules) withholdsHeader(s state, signatures [][]byte) bool {
	forHeader := s.Last.powerOf(s.lastID().withoutNil(signatures))
	forNil := s.Last.powerOf(signatures) - forHeader
	quorum := r.quorum(s.Last)
	return forNil > 0 && forHeader < quorum && s.Last.total()-forNil >= quorum
}

// checkNilVotes holds back a block that would leave light clients without a header. All such blocks of a
// height share one wait, because no better commit may exist.
func (a *adapter) checkNilVotes(ctx context.Context, s state, b block) error {
	if _, signatures := b.lastSignatures(s); !a.rules.withholdsHeader(s, signatures) {
		return nil
	}
	return a.holdBack(ctx, proposalID{height: b.Height}, nilHoldTimeouts*min(a.config.Timeout, time.Hour),
		fmt.Errorf("abci: in the proposal of %v, header %d is signed by less than power %d", b.Proposer, s.Height, a.rules.quorum(s.Last)))
}
