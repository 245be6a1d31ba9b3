package blocks

import (
	"fmt"
	"time"

	typespb "github.com/cometbft/cometbft/api/cometbft/types/v1"
	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/types"
	gogo "github.com/cosmos/gogoproto/types"
)

// Params are the consensus parameters of a state. Validators agree on their encoding, which is that of
// ABCI 2.1. So neither the sections nor the defaults may follow the linked CometBFT.
type Params struct {
	Block     types.BlockParams     `json:"block"`
	Evidence  types.EvidenceParams  `json:"evidence"`
	Validator types.ValidatorParams `json:"validator"`
	Version   types.VersionParams   `json:"version"`
	Synchrony Synchrony             `json:"synchrony"`
	Feature   Features              `json:"feature"`
}

// Synchrony is stored and shown, and has no effect.
type Synchrony struct {
	Precision    time.Duration `json:"precision,string"`
	MessageDelay time.Duration `json:"message_delay,string"`
}

// Features holds the heights from which options apply. Zero is never.
type Features struct {
	VoteExtensionsEnableHeight int64 `json:"vote_extensions_enable_height"`
	PbtsEnableHeight           int64 `json:"pbts_enable_height"`
}

// DefaultParams returns the parameters of a genesis that has none. They are those of CometBFT v1.0, and must
// never change, since they are part of such a chain's hash.
func DefaultParams() Params {
	return Params{
		Block:     types.BlockParams{MaxBytes: 4 << 20, MaxGas: 10_000_000},
		Evidence:  types.EvidenceParams{MaxAgeNumBlocks: 100_000, MaxAgeDuration: 48 * time.Hour, MaxBytes: 1 << 20},
		Validator: types.ValidatorParams{PubKeyTypes: []string{ed25519.KeyType}},
		Synchrony: Synchrony{Precision: 505 * time.Millisecond, MessageDelay: 15 * time.Second},
	}
}

// Update returns p with the sections and values that u sets.
func (p Params) Update(u *typespb.ConsensusParams) Params {
	if b := u.GetBlock(); b != nil {
		p.Block = types.BlockParams{MaxBytes: b.MaxBytes, MaxGas: b.MaxGas}
	}
	if e := u.GetEvidence(); e != nil {
		p.Evidence = types.EvidenceParams{MaxAgeNumBlocks: e.MaxAgeNumBlocks, MaxAgeDuration: e.MaxAgeDuration, MaxBytes: e.MaxBytes}
	}
	if v := u.GetValidator(); v != nil {
		p.Validator.PubKeyTypes = append([]string{}, v.PubKeyTypes...)
	}
	if v := u.GetVersion(); v != nil {
		p.Version.App = v.App
	}
	if h := u.GetFeature().GetVoteExtensionsEnableHeight(); h != nil {
		p.Feature.VoteExtensionsEnableHeight = h.Value
	}
	if h := u.GetFeature().GetPbtsEnableHeight(); h != nil {
		p.Feature.PbtsEnableHeight = h.Value
	}
	if d := u.GetSynchrony().GetPrecision(); d != nil {
		p.Synchrony.Precision = *d
	}
	if d := u.GetSynchrony().GetMessageDelay(); d != nil {
		p.Synchrony.MessageDelay = *d
	}
	return p
}

// ToProto returns the form that is stored.
func (p Params) ToProto() typespb.ConsensusParams {
	return typespb.ConsensusParams{
		Block:     &typespb.BlockParams{MaxBytes: p.Block.MaxBytes, MaxGas: p.Block.MaxGas},
		Evidence:  &typespb.EvidenceParams{MaxAgeNumBlocks: p.Evidence.MaxAgeNumBlocks, MaxAgeDuration: p.Evidence.MaxAgeDuration, MaxBytes: p.Evidence.MaxBytes},
		Validator: &typespb.ValidatorParams{PubKeyTypes: p.Validator.PubKeyTypes},
		Version:   &typespb.VersionParams{App: p.Version.App},
		Synchrony: &typespb.SynchronyParams{Precision: &p.Synchrony.Precision, MessageDelay: &p.Synchrony.MessageDelay},
		Feature: &typespb.FeatureParams{
			VoteExtensionsEnableHeight: &gogo.Int64Value{Value: p.Feature.VoteExtensionsEnableHeight},
			PbtsEnableHeight:           &gogo.Int64Value{Value: p.Feature.PbtsEnableHeight},
		},
	}
}

// comet returns the sections that the linked CometBFT has.
func (p Params) comet() types.ConsensusParams {
	return types.ConsensusParams{
		Block: p.Block, Evidence: p.Evidence, Validator: p.Validator, Version: p.Version,
		ABCI: types.ABCIParams{VoteExtensionsEnableHeight: p.Feature.VoteExtensionsEnableHeight},
	}
}

// check accepts what CometBFT v1.0 accepts. An update that fails stops the node, so all releases must agree.
func (p Params) check() error {
	const precisionMax, messageDelayMax = 30 * time.Second, 24 * time.Hour
	switch from, s := p.Feature.PbtsEnableHeight, p.Synchrony; {
	case from < 0:
		return fmt.Errorf("feature.pbts_enable_height is %d, want 0 or more", from)
	case from > 0 && (s.Precision <= 0 || s.Precision > precisionMax):
		return fmt.Errorf("synchrony.precision is %v, and feature.pbts_enable_height needs more than 0 and at most %v", s.Precision, precisionMax)
	case from > 0 && (s.MessageDelay <= 0 || s.MessageDelay > messageDelayMax):
		return fmt.Errorf("synchrony.message_delay is %v, and feature.pbts_enable_height needs more than 0 and at most %v", s.MessageDelay, messageDelayMax)
	}
	return p.comet().ValidateBasic()
}
