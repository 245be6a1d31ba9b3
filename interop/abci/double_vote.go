package abci

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/stm"
)

// From version 2 on, blocks carry the evidence that the host finds. The host's own verdicts have no
// height, leave out a validator that has left, and expire by the number of epochs.

const (
	doubleVotesMax     = 16 // in one block
	doubleVoteBytesMax = 1 << 20
	convictionsMax     = 256
)

var errStaleEvidence = errors.New("the evidence is stale")

// charge says who has signed twice, and where. Decision is 0 if the protocol signs only rounds.
type charge struct {
	_               struct{} `cbor:",toarray"`
	Key             sign.PublicKey
	Epoch, Decision uint64
}

// ordersWith reports whether two charges are against one key, and it is known which is the later.
func (c charge) ordersWith(other charge) bool {
	return c.Key == other.Key && (c.Epoch != other.Epoch || (c.Decision == 0) == (other.Decision == 0))
}

// doubleVote is two conflicting messages of consensus, and what the application is told of them.
type doubleVote struct {
	_             struct{} `cbor:",toarray"`
	Charge        charge
	First, Second []byte
	Offence       offence
	Headers       bool // First and Second are those of a doubleHeader
}

func (b block) doubleVotes() []doubleVote {
	if b.Extra == nil {
		return nil
	}
	return b.Extra.DoubleVotes
}

// convicted reports whether the application knows of this offence, or of a later one by the same key.
func (s state) convicted(c charge) bool {
	return slices.ContainsFunc(s.Extra.Convictions, func(old charge) bool {
		return old.ordersWith(c) && cmp.Or(cmp.Compare(old.Epoch, c.Epoch), cmp.Compare(old.Decision, c.Decision)) >= 0
	})
}

// convict returns the state in which the next block reports the double votes.
func (s state) convict(votes []doubleVote) state {
	for _, v := range votes {
		s.Offences = append(slices.Clip(s.Offences), v.Offence)
		all := slices.DeleteFunc(slices.Clone(s.Extra.Convictions), v.Charge.ordersWith)
		all = append(all, v.Charge)
		s.Extra.Convictions = all[max(0, len(all)-convictionsMax):]
	}
	return s
}

// takesDoubleVote reports whether a block with some double votes may have one more. The first may exceed
// evidence.max_bytes, since an offender chooses its size.
func (s state) takesDoubleVote(taken []doubleVote, v doubleVote) bool {
	size := len(v.First) + len(v.Second)
	for _, other := range taken {
		if other.Charge.Key == v.Charge.Key {
			return false
		}
		size += len(other.First) + len(other.Second)
	}
	room := s.params().Evidence.MaxBytes
	fits := int64(size) <= room || len(taken) == 0 && room > 0
	return s.Version >= 2 && fits && size <= doubleVoteBytesMax && len(taken) < doubleVotesMax
}

// chargeOf verifies evidence.
func (r *rules) chargeOf(e host.Evidence) (c charge, err error) {
	verifier, err := host.NewVerifier(r.protocol, r.genesis.hash, r.verifyClaims)
	if err != nil {
		return c, err
	}
	c.Key = sign.PublicKey([]byte(e.Offender))
	c.Epoch, c.Decision, err = verifier.EvidencePosition(e)
	return c, err
}

// evidence keeps proofs that a validator has signed twice, until a block reports them or they expire. It
// also judges those in proposed blocks.
type evidence struct {
	config  *Config
	genesis *genesis
	rules   *rules
	blocks  blockStore
	view    *chainView
	conduct *conduct
	links   *links

	accused   stm.Var[accusations]
	datesFrom uint64 // the decision below which dates are deleted
}

// verifyDoubleVote returns the charge that evidence proves. Two headers prove only a block's height, so
// the rest is taken as stated until blockStore.checkDate.
func (ev *evidence) verifyDoubleVote(s state, v doubleVote) (charge, error) {
	if v.Headers {
		return v.Charge, ev.verifyDoubleHeader(s, doubleHeader{Key: v.Charge.Key, Height: v.Offence.Height, First: v.First, Second: v.Second})
	}
	return ev.rules.chargeOf(host.Evidence{Offender: consensus.ID(v.Charge.Key[:]), First: v.First, Second: v.Second})
}

// offenceOf returns what to report for a charge of a given date. The result is the same on all nodes.
func (ev *evidence) offenceOf(s state, c charge, at date) (offence, error) {
	if c.Epoch > s.Epoch || at.Height <= ev.genesis.state.Height || at.Height > s.Height || at.Time > s.Time {
		return offence{}, fmt.Errorf("evidence of epoch %d, block %d and time %v is outside the chain", c.Epoch, at.Height, timeOf(at.Time))
	}
	if s.convicted(c) || s.expired(at) {
		return offence{}, fmt.Errorf("%w: that of block %d is known or has expired", errStaleEvidence, at.Height)
	}
	epochs, err := ev.blocks.epochsDownFrom(c.Epoch)
	if err != nil {
		return offence{}, fmt.Errorf("%w: %w", host.ErrLocal, err)
	}
	set := epochs[0].Validators
	offender := validator{Key: c.Key, Power: set.power(c.Key)}
	if offender.Power == 0 {
		return offence{}, fmt.Errorf("%w: %v was no validator in epoch %d", errStaleEvidence, c.Key, c.Epoch)
	}
	return offence{Validator: offender, Height: at.Height, Time: at.Time, TotalPower: set.total()}, nil
}

// checkDoubleVotes verifies a proposed block's evidence.
func (ev *evidence) checkDoubleVotes(s state, b block) error {
	votes := b.doubleVotes()
	for i, v := range votes {
		if !s.takesDoubleVote(votes[:i], v) {
			return fmt.Errorf("double vote %d repeats an offender or exceeds the room for evidence", i)
		}
		c, err := ev.verifyDoubleVote(s, v)
		if err != nil {
			return err
		}
		stated := date{Height: v.Offence.Height, Time: v.Offence.Time}
		o, err := ev.offenceOf(s, c, stated)
		if err != nil {
			return err
		}
		if c != v.Charge || o != v.Offence {
			return fmt.Errorf("double vote %d states another position or power than its evidence has", i)
		}
		if err := ev.blocks.checkDate(s, v); err != nil {
			return err
		}
	}
	return nil
}
