package blocks

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	pb "github.com/cometbft/cometbft/api/cometbft/abci/v1"
	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/types"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus"
)

// Validator is a key and its voting power.
type Validator struct {
	_     struct{} `cbor:",toarray"`
	Key   sign.PublicKey
	Power int64
}

// Validators is immutable, and sorted as in CometBFT: by falling power, then by address.
type Validators []Validator

// AddressOf returns CometBFT's address of a key.
func AddressOf(key sign.PublicKey) []byte { return ed25519.PubKey(key[:]).Address() }

func (v Validator) proto() pb.Validator {
	return pb.Validator{Address: AddressOf(v.Key), Power: v.Power}
}

func validatorKey(kind string, raw []byte) (key sign.PublicKey, err error) {
	if kind != ed25519.KeyType {
		err = fmt.Errorf("%w: key type %.40q, want ed25519", ErrUnsupported, kind)
	} else if key, err = sign.ParsePublicKey(raw); err == nil {
		return key, nil
	}
	return key, fmt.Errorf("%w: %w", ErrValidatorUpdate, err)
}

// updated returns the set after the updates, or [ErrValidatorUpdate].
func (vs Validators) updated(updates []pb.ValidatorUpdate) (next Validators, _ error) {
	if len(updates) == 0 {
		return vs, nil
	}
	changed := map[sign.PublicKey]bool{}
	for _, u := range updates {
		key, err := validatorKey(u.PubKeyType, u.PubKeyBytes)
		switch {
		case err != nil:
			return nil, err
		case changed[key]:
			return nil, fmt.Errorf("%w: duplicate key %v", ErrValidatorUpdate, key)
		case u.Power < 0:
			return nil, fmt.Errorf("%w: negative power %d for %v", ErrValidatorUpdate, u.Power, key)
		case u.Power > 0:
			next = append(next, Validator{Key: key, Power: u.Power})
		case vs.Power(key) == 0:
			return nil, fmt.Errorf("%w: removal of %v, which is not a validator", ErrValidatorUpdate, key)
		}
		changed[key] = true
	}
	next = append(next, slices.DeleteFunc(slices.Clone(vs), func(v Validator) bool { return changed[v.Key] })...)
	if len(next) == 0 {
		return nil, fmt.Errorf("%w: the set would be empty", ErrValidatorUpdate)
	}
	if len(next) > consensus.MembersMax {
		return nil, fmt.Errorf("%w: %d validators, limit is %d", ErrValidatorUpdate, len(next), consensus.MembersMax)
	}
	room := types.MaxTotalVotingPower
	for _, v := range next {
		if room -= v.Power; room < 0 {
			return nil, fmt.Errorf("%w: power %d of %v overflows the total, limit is %d", ErrValidatorUpdate, v.Power, v.Key, types.MaxTotalVotingPower)
		}
	}
	slices.SortFunc(next, compareValidators)
	return next, nil
}

func compareValidators(a, b Validator) int {
	if a.Power != b.Power {
		return cmp.Compare(b.Power, a.Power)
	}
	return bytes.Compare(AddressOf(a.Key), AddressOf(b.Key))
}

// Power returns 0 for a key that is not in the set.
func (vs Validators) Power(key sign.PublicKey) int64 {
	if i := slices.IndexFunc(vs, func(v Validator) bool { return v.Key == key }); i >= 0 {
		return vs[i].Power
	}
	return 0
}

// Total returns the power of the whole set.
func (vs Validators) Total() (sum int64) {
	for _, v := range vs {
		sum += v.Power
	}
	return sum
}

// weightUnit returns the power that counts as a weight of 1 in consensus. CometBFT allows twice
// consensus.WeightMax, and rounding up needs room. Earlier releases stop at a set whose unit is not 1.
func (vs Validators) weightUnit() int64 {
	if vs.Total() > int64(consensus.WeightMax) {
		return 4
	}
	return 1
}

// Members returns the set with the weights that consensus uses.
func (vs Validators) Members() (all []consensus.Member) {
	unit := vs.weightUnit()
	for _, v := range vs {
		all = append(all, consensus.Member{ID: consensus.ID(v.Key[:]), Weight: consensus.Weight((v.Power + unit - 1) / unit)})
	}
	return all
}

// Comet returns the set in CometBFT's format.
func (vs Validators) Comet() *types.ValidatorSet {
	set := new(types.ValidatorSet)
	for _, v := range vs {
		set.Validators = append(set.Validators, types.NewValidator(ed25519.PubKey(v.Key[:]), v.Power))
	}
	return set
}
