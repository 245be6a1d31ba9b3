package coin

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"sync/atomic"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/state"
)

// ErrNoStaking reports a feature that needs a genesis made by [EncodeGenesis].
var ErrNoStaking = errors.New("coin: the genesis has no staking and no proofs")

// Staking holds the parameters of a staking chain. [EncodeGenesis] gives zero fields their default.
type Staking struct {
	EpochSlots   uint64 // slots per epoch; default 100
	UnbondEpochs uint64 // how long stake can still be slashed after it has stopped voting; default 2
	GenesisStake uint64 // bonded for each unit of weight in the genesis, on top of the allocations; default 1000
	StakeMin     uint64 // the smallest bond; default 100
	SlashPercent uint64 // of an offender's stake, which is burned; default 10
}

// stakingTag, a CBOR text, starts a staking genesis. Bare allocations start with an array.
const stakingTag = "\x6ecoin/staking/1"

type parameter struct {
	name           string
	value          *uint64
	standard, most uint64
}

func (p *Staking) parameters() []parameter {
	return []parameter{
		{"EpochSlots", &p.EpochSlots, 100, math.MaxUint32},
		{"UnbondEpochs", &p.UnbondEpochs, 2, math.MaxUint32},
		{"GenesisStake", &p.GenesisStake, 1000, ledger.WeightMax},
		{"StakeMin", &p.StakeMin, 100, ledger.WeightMax},
		{"SlashPercent", &p.SlashPercent, 10, 100},
	}
}

// EncodeGenesis is like [EncodeAllocations], for a chain with staking, proofs and state on disk.
func EncodeGenesis(p Staking, as []Allocation) ([]byte, error) {
	allocations, err := EncodeAllocations(as)
	if err != nil {
		return nil, err
	}
	b := []byte(stakingTag)
	for _, f := range p.parameters() {
		b = cbor.AppendUint(b, cmp.Or(*f.value, f.standard))
	}
	b = append(b, allocations...)
	if _, err := DecodeAllocations(b); err != nil {
		return nil, err
	}
	return b, nil
}

func genesisError(format string, args ...any) error {
	return &chain.GenesisError{Field: "Ledger", Problem: fmt.Sprintf(format, args...)}
}

// cutStaking splits the field Ledger of a genesis. The parameters are nil if it has none.
func cutStaking(b []byte) (p *Staking, allocations []byte, err error) {
	b, ok := bytes.CutPrefix(b, []byte(stakingTag))
	if !ok {
		return nil, b, nil
	}
	p, r := new(Staking), cbor.NewReader("staking parameters", b)
	for _, f := range p.parameters() {
		*f.value = r.Uint(math.MaxUint64)
		if r.Err() != nil {
			return nil, nil, genesisError("has no valid %s: %v", f.name, r.Err())
		}
		if *f.value < 1 || *f.value > f.most {
			return nil, nil, genesisError("has %s %d, want 1 to %d", f.name, *f.value, f.most)
		}
	}
	if p.GenesisStake < p.StakeMin {
		return nil, nil, genesisError("has GenesisStake %d, below StakeMin %d", p.GenesisStake, p.StakeMin)
	}
	return p, r.Rest(), nil
}

// stakingRules is the part of a Ledger that only a staking chain has.
type stakingRules struct {
	Staking
	db       *state.DB // nil if the state is in memory
	verifier atomic.Pointer[func(ledger.Evidence) error]
}

func (r *stakingRules) emptyTree() state.Tree {
	if r.db == nil {
		return state.Tree{}
	}
	return r.db.Empty()
}

// initial returns the first state: the allocations, and a bond for each key of the genesis.
func (r *stakingRules) initial(allocations State, first ledger.Epoch) (State, error) {
	book := &stakeBook{current: first}
	for _, v := range first.Validators {
		if v.Weight > ledger.WeightMax/r.GenesisStake {
			return State{}, genesisError("bonds %d times the weight %d, limit is %d", r.GenesisStake, v.Weight, ledger.WeightMax)
		}
		book.stakes = append(book.stakes, Stake{Key: v.Key, Bonded: v.Weight * r.GenesisStake})
	}
	book.next = book.elect(1)
	if err := book.next.Validate(); err != nil {
		return State{}, genesisError("leads to an error: %v", err)
	}
	s := State{tree: &treeState{base: r.emptyTree(), book: book}, supply: allocations.supply + book.next.Total()}
	if s.supply < allocations.supply {
		return State{}, genesisError("allocates %d and bonds %d, more than 64 bits hold", allocations.supply, book.next.Total())
	}
	for a, x := range allocations.Accounts() {
		s = s.credit(a, x.Balance)
	}
	return s.seal()
}

// Staking returns the staking parameters, or false if the genesis has none.
func (l Ledger) Staking() (Staking, bool) {
	if l.staking == nil {
		return Staking{}, false
	}
	return l.staking.Staking, true
}
