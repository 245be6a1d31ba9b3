package abci

import (
	"fmt"
	"slices"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	typespb "github.com/cometbft/cometbft/api/cometbft/types/v1"
	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/types"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
)

// state describes the chain after a decision. It is immutable.
type state struct {
	_        struct{} `cbor:",toarray"`
	Decision uint64

	// These describe the last block, H.
	Height  int64
	Time    int64 // Unix nanoseconds
	Hash    chain.Hash
	AppHash []byte
	Results []byte // CometBFT's hash of the transaction results
	Params  []byte // ConsensusParams in protobuf

	Last, Validators, Next validators // of H, H+1 and H+2

	Epoch, EpochFirst uint64     // the host's epoch of Validators, and its first decision
	PreviousEpoch     chain.Hash // the digest of the epoch before

	// Offences go to the application with block H+1. Those that fillers bring meanwhile wait in
	// Reported, because that block may have been proposed already.
	Offences, Reported []offence

	Version uint8      // see version.go
	Extra   stateExtra // zero before version 2
}

type offence struct {
	_                        struct{} `cbor:",toarray"`
	Validator                validator
	Height, Time, TotalPower int64
}

// epoch is a link in the hash chain of validator sets.
type epoch struct {
	_          struct{} `cbor:",toarray"`
	First      uint64
	Validators validators
	Previous   chain.Hash
}

func (s state) epoch() epoch {
	return epoch{First: s.EpochFirst, Validators: s.Validators, Previous: s.PreviousEpoch}
}

// outcome leaves out the results of the last block, which only the next one confirms.
func (s state) outcome() consensus.Outcome {
	if s.Version > 0 {
		s = s.withResults(state{})
	}
	hash := digest(s)
	return consensus.Outcome{State: hash[:], Members: s.Validators.members()}
}

// afterDecision returns the state after a decision's evidence, and before its block.
func (s state) afterDecision(d consensus.Decided) state {
	s.Decision = d.Height
	if s.Version >= 2 { // see double_vote.go
		return s
	}
	for _, m := range d.Faulty {
		offender := validator{Key: sign.PublicKey([]byte(m.ID)), Power: int64(m.Weight) * s.Validators.weightUnit()}
		s.Reported = append(slices.Clip(s.Reported), offence{Validator: offender, Height: s.Height + 1, Time: s.Time, TotalPower: s.Validators.total()})
	}
	return s
}

// afterBlock checks the application's response and returns the next state.
func (s state) afterBlock(b block, r *pb.FinalizeBlockResponse) (next state, err error) {
	if len(r.TxResults) != len(b.Txs) {
		return s, fmt.Errorf("%w: FinalizeBlock returned %d results for %d transactions", ErrApplication, len(r.TxResults), len(b.Txs))
	}
	s = s.withAppVersion(b)
	next = s
	if next.Next, err = s.Next.updated(s.votingUpdates(r)); err != nil {
		return s, err
	}
	if next.Params, err = s.updatedParams(r.ConsensusParamUpdates); err != nil {
		return s, err
	}
	if s.extendsVotes(b.Height) != next.extendsVotes(b.Height) {
		return s, fmt.Errorf("%w: vote_extensions_enable_height changes from %d to %d, but only later blocks than %d may be affected",
			ErrApplication, s.params().Feature.VoteExtensionsEnableHeight, next.params().Feature.VoteExtensionsEnableHeight, b.Height)
	}
	next.Height, next.Time, next.Hash, next.AppHash, next.Results = b.Height, b.Time, b.hash, r.AppHash, types.NewResults(r.TxResults).Hash()
	next.Last, next.Validators = s.Validators, s.Next
	if !slices.Equal(s.Validators, s.Next) {
		next.Epoch, next.EpochFirst, next.PreviousEpoch = s.Epoch+1, s.Decision+1, digest(s.epoch())
	}
	next.Offences, next.Reported = s.Reported, nil
	next.Version = b.version()
	if next.Version >= 2 {
		next.Extra = s.withDateOf(b)
	}
	next.Extra.Payload = b.payload
	next.Extra = next.Extra.withEraOf(b)
	if b.Commit == nil { // version 0 does not report a validator that is leaving
		next.Offences = next.offencesOfStaying()
	}
	return next.convict(b.doubleVotes()), nil
}

func (s state) offencesOfStaying() []offence {
	return slices.DeleteFunc(slices.Clone(s.Offences), func(o offence) bool { return s.Next.power(o.Validator.Key) == 0 })
}

// reportable returns s with only the offences that the application can take. One without an evidence
// module may have forgotten a validator that it has removed: CometBFT's kvstore then panics.
func (r *rules) reportable(s state) state {
	if !r.genesis.evidenceModule {
		s.Offences = s.offencesOfStaying()
	}
	return s
}

func (s state) params() types.ConsensusParams {
	var p typespb.ConsensusParams
	_ = p.Unmarshal(s.Params) // written by updatedParams
	return types.ConsensusParams{}.Update(&p)
}

func (s state) updatedParams(update *typespb.ConsensusParams) ([]byte, error) {
	if update == nil {
		return s.Params, nil
	}
	p := s.params().Update(update)
	//lint:ignore SA1019 ABCI 2.0 applications use this section
	if old := update.GetAbci(); old != nil && update.GetFeature().GetVoteExtensionsEnableHeight().GetValue() == 0 {
		p.Feature.VoteExtensionsEnableHeight = old.VoteExtensionsEnableHeight
	}
	if len(s.Next) == 0 && !slices.Contains(p.Validator.PubKeyTypes, ed25519.KeyType) { // after InitChain, the validators that exist go on
		return nil, fmt.Errorf("%w: pub_key_types %q, want ed25519", ErrUnsupported, p.Validator.PubKeyTypes)
	}
	if err := checkParams(p); err != nil {
		return nil, fmt.Errorf("%w: consensus parameters: %w", ErrApplication, err)
	}
	encoded := p.ToProto()
	return encoded.Marshal()
}

// encode takes the records of this package, all of which have an encoding.
func encode[T any](record T) []byte {
	raw, err := chain.Marshal(record)
	if err != nil {
		panic(err)
	}
	return raw
}

func digest[T any](record T) chain.Hash { return chain.HashOf(encode(record)) }
