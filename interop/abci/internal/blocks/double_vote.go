package blocks

import (
	"cmp"
	"errors"
	"slices"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/host"
)

// From version 2 on, blocks carry the evidence that the host finds. The host's own verdicts have no
// height, leave out a validator that has left, and expire by the number of epochs.

const (
	doubleVotesMax     = 16 // in one block
	DoubleVoteBytesMax = 1 << 20
	convictionsMax     = 256
)

// ErrStaleEvidence says that evidence may be true, but can no longer be reported.
var ErrStaleEvidence = errors.New("the evidence is stale")

// Charge says who has signed twice, and where. Decision is 0 if the protocol signs only rounds.
type Charge struct {
	_               struct{} `cbor:",toarray"`
	Key             sign.PublicKey
	Epoch, Decision uint64
}

// ordersWith reports whether two charges are against one key, and it is known which is the later.
func (c Charge) ordersWith(other Charge) bool {
	return c.Key == other.Key && (c.Epoch != other.Epoch || (c.Decision == 0) == (other.Decision == 0))
}

// DoubleVote is two conflicting messages of consensus, and what the application is told of them.
type DoubleVote struct {
	_             struct{} `cbor:",toarray"`
	Charge        Charge
	First, Second []byte
	Offence       Offence
	Headers       bool // First and Second are those of a DoubleHeader
}

// DoubleVotes returns the evidence in the block.
func (b Block) DoubleVotes() []DoubleVote {
	if b.Extra == nil {
		return nil
	}
	return b.Extra.DoubleVotes
}

// Convicted reports whether the application knows of this offence, or of a later one by the same key.
func (s State) Convicted(c Charge) bool {
	return slices.ContainsFunc(s.Extra.Convictions, func(old Charge) bool {
		return old.ordersWith(c) && cmp.Or(cmp.Compare(old.Epoch, c.Epoch), cmp.Compare(old.Decision, c.Decision)) >= 0
	})
}

// convict returns the state in which the next block reports the double votes.
func (s State) convict(votes []DoubleVote) State {
	for _, v := range votes {
		s.Offences = append(slices.Clip(s.Offences), v.Offence)
		all := slices.DeleteFunc(slices.Clone(s.Extra.Convictions), v.Charge.ordersWith)
		all = append(all, v.Charge)
		s.Extra.Convictions = all[max(0, len(all)-convictionsMax):]
	}
	return s
}

// TakesDoubleVote reports whether a block with some double votes may have one more. The first may exceed
// evidence.max_bytes, since an offender chooses its size.
func (s State) TakesDoubleVote(taken []DoubleVote, v DoubleVote) bool {
	size := len(v.First) + len(v.Second)
	for _, other := range taken {
		if other.Charge.Key == v.Charge.Key {
			return false
		}
		size += len(other.First) + len(other.Second)
	}
	room := s.ConsensusParams().Evidence.MaxBytes
	fits := int64(size) <= room || len(taken) == 0 && room > 0
	return s.Version >= 2 && fits && size <= DoubleVoteBytesMax && len(taken) < doubleVotesMax
}

// ChargeOf verifies evidence.
func (r *Rules) ChargeOf(e host.Evidence) (c Charge, err error) {
	verifier, err := host.NewVerifier(r.protocol, r.genesis.Hash, r.VerifyClaims)
	if err != nil {
		return c, err
	}
	c.Key = sign.PublicKey([]byte(e.Offender))
	c.Epoch, c.Decision, err = verifier.EvidencePosition(e)
	return c, err
}
