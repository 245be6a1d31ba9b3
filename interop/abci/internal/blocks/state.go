package blocks

import (
	"bytes"
	"fmt"
	"math"
	"slices"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	typespb "github.com/cometbft/cometbft/api/cometbft/types/v1"
	"github.com/cometbft/cometbft/crypto/ed25519"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
	"github.com/synodkit/synod/consensus/host"
	"github.com/synodkit/synod/interop/abci/internal/socket"
)

// State describes the chain after a decision. It is immutable.
type State struct {
	_        struct{} `cbor:",toarray"`
	Decision uint64

	// These describe the last block, H.
	Height  int64
	Time    int64 // Unix nanoseconds
	Hash    chain.Hash
	AppHash []byte
	Results []byte // CometBFT's hash of the transaction results
	Params  []byte // ConsensusParams in protobuf

	Last, Validators, Next Validators // of H, H+1 and H+2

	Epoch, EpochFirst uint64     // the host's epoch of Validators, and its first decision
	PreviousEpoch     chain.Hash // the digest of the epoch before

	// Offences go to the application with block H+1. Those that fillers bring meanwhile wait in
	// Reported, because that block may have been proposed already.
	Offences, Reported []Offence

	Version uint8      // see version.go
	Extra   StateExtra // zero before version 2
}

// Offence is what the application is told of a double vote.
type Offence struct {
	_                        struct{} `cbor:",toarray"`
	Validator                Validator
	Height, Time, TotalPower int64
}

// Epoch is a link in the hash chain of validator sets.
type Epoch struct {
	_          struct{} `cbor:",toarray"`
	First      uint64
	Validators Validators
	Previous   chain.Hash
}

// CurrentEpoch returns the epoch of s.Validators.
func (s State) CurrentEpoch() Epoch {
	return Epoch{First: s.EpochFirst, Validators: s.Validators, Previous: s.PreviousEpoch}
}

// Outcome leaves out the results of the last block, which only the next one confirms.
func (s State) Outcome() consensus.Outcome {
	if s.Version > 0 {
		s = s.WithResults(State{})
	}
	hash := Digest(s)
	return consensus.Outcome{State: hash[:], Members: s.Validators.Members()}
}

// AfterDecision returns the state after a decision's evidence, and before its block.
func (s State) AfterDecision(d consensus.Decided) State {
	s.Decision = d.Height
	if s.Version >= 2 { // see double_vote.go
		return s
	}
	for _, m := range d.Faulty {
		offender := Validator{Key: sign.PublicKey([]byte(m.ID)), Power: int64(m.Weight) * s.Validators.weightUnit()}
		s.Reported = append(slices.Clip(s.Reported), Offence{Validator: offender, Height: s.Height + 1, Time: s.Time, TotalPower: s.Validators.Total()})
	}
	return s
}

// AfterBlock checks the application's response and returns the next state.
func (s State) AfterBlock(b Block, r *pb.FinalizeBlockResponse) (next State, err error) {
	if len(r.TxResults) != len(b.Txs) {
		return s, fmt.Errorf("%w: FinalizeBlock returned %d results for %d transactions", socket.ErrApplication, len(r.TxResults), len(b.Txs))
	}
	s = s.withAppVersion(b)
	next = s
	if next.Next, err = s.Next.updated(s.VotingUpdates(r)); err != nil {
		return s, err
	}
	if next.Params, err = s.updatedParams(r.ConsensusParamUpdates); err != nil {
		return s, err
	}
	if s.ExtendsVotes(b.Height) != next.ExtendsVotes(b.Height) {
		return s, fmt.Errorf("%w: vote_extensions_enable_height changes from %d to %d, but only later blocks than %d may be affected",
			socket.ErrApplication, s.ConsensusParams().Feature.VoteExtensionsEnableHeight, next.ConsensusParams().Feature.VoteExtensionsEnableHeight, b.Height)
	}
	next.Height, next.Time, next.Hash, next.AppHash, next.Results = b.Height, b.Time, b.Hash, r.AppHash, ResultsHash(r.TxResults)
	next.Last, next.Validators = s.Validators, s.Next
	if !slices.Equal(s.Validators, s.Next) {
		next.Epoch, next.EpochFirst, next.PreviousEpoch = s.Epoch+1, s.Decision+1, Digest(s.CurrentEpoch())
	}
	next.Offences, next.Reported = s.Reported, nil
	next.Version = b.Version()
	if next.Version >= 2 {
		next.Extra = s.withDateOf(b)
	}
	next.Extra.Payload = b.payload
	next.Extra = next.Extra.withEraOf(b)
	if b.Commit == nil { // version 0 does not report a validator that is leaving
		next.Offences = next.offencesOfStaying()
	}
	return next.convict(b.DoubleVotes()), nil
}

func (s State) offencesOfStaying() []Offence {
	return slices.DeleteFunc(slices.Clone(s.Offences), func(o Offence) bool { return s.Next.Power(o.Validator.Key) == 0 })
}

// Reportable returns s with only the offences that the application can take. One without an evidence
// module may have forgotten a validator that it has removed: CometBFT's kvstore then panics.
func (r *Rules) Reportable(s State) State {
	if !r.genesis.evidenceModule {
		s.Offences = s.offencesOfStaying()
	}
	return s
}

// ConsensusParams decodes s.Params.
func (s State) ConsensusParams() Params {
	var p typespb.ConsensusParams
	_ = p.Unmarshal(s.Params) // written by updatedParams
	return Params{}.Update(&p)
}

func (s State) updatedParams(update *typespb.ConsensusParams) ([]byte, error) {
	if update == nil {
		return s.Params, nil
	}
	p := s.ConsensusParams().Update(update)
	//lint:ignore SA1019 ABCI 2.0 applications use this section
	if old := update.GetAbci(); old != nil && update.GetFeature().GetVoteExtensionsEnableHeight().GetValue() == 0 {
		p.Feature.VoteExtensionsEnableHeight = old.VoteExtensionsEnableHeight
	}
	if len(s.Next) == 0 && !slices.Contains(p.Validator.PubKeyTypes, ed25519.KeyType) { // after InitChain, the validators that exist go on
		return nil, fmt.Errorf("%w: pub_key_types %q, want ed25519", ErrUnsupported, p.Validator.PubKeyTypes)
	}
	if err := checkParams(p); err != nil {
		return nil, fmt.Errorf("%w: consensus parameters: %w", socket.ErrApplication, err)
	}
	encoded := p.ToProto()
	return encoded.Marshal()
}

// Encode takes the records of this package, all of which have an encoding.
func Encode[T any](record T) []byte {
	raw, err := chain.Marshal(record)
	if err != nil {
		panic(err)
	}
	return raw
}

// Digest returns the hash of a record's encoding.
func Digest[T any](record T) chain.Hash { return chain.HashOf(Encode(record)) }

// withEraOf dates an era by its second block. A faulty proposer can date the first before the lost blocks,
// since the wait for a stale block passes while the validators start one by one.
func (e StateExtra) withEraOf(b Block) StateExtra {
	if b.Extra != nil && b.Extra.Era > e.Era {
		e.Era = b.Extra.Era
		e.EraTime = math.MaxInt64
	} else if e.EraTime == math.MaxInt64 {
		e.EraTime = b.Time
	}
	return e
}

// ExecutionHash tells apart two executions of one block, before and after a rollback.
func (s State) ExecutionHash() []byte {
	hash := Digest([][]byte{s.Hash[:], s.AppHash, s.Results})
	return hash[:]
}

// CheckAppHash returns host.ErrDiverged unless the application has the app hash of s.
func (s State) CheckAppHash(got []byte) error {
	if !bytes.Equal(got, s.AppHash) {
		return fmt.Errorf("%w: its app hash after block %d is %X, the chain's is %X", host.ErrDiverged, s.Height, got, s.AppHash)
	}
	return nil
}

// CheckReplayed returns host.ErrDiverged unless a block has led to the same results again.
func CheckReplayed(got, want State) error {
	if err := want.CheckAppHash(got.AppHash); err != nil {
		return err
	}
	if !bytes.Equal(got.Results, want.Results) || !bytes.Equal(got.Params, want.Params) || !slices.Equal(got.Next, want.Next) {
		return fmt.Errorf("%w: block %d has other results, validators or parameters than before", host.ErrDiverged, want.Height)
	}
	return nil
}

// WithResults returns s with all that the application's last response has determined in another state.
func (s State) WithResults(of State) State {
	s.AppHash, s.Results, s.Params, s.Next = of.AppHash, of.Results, of.Params, of.Next
	return s
}

// Unconfirmed reports whether the results of a block may still be replaced. At version 0 they cannot,
// because the host has stored a digest of them.
func (s State) Unconfirmed(height int64) bool { return height == s.Height && s.Version > 0 }
