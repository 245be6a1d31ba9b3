package kvledger

import (
	"math"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
)

// The standing of a key that is or was a validator.
const (
	bonded   = 1
	punished = 2
)

const validatorsPerCost = 8

// stake holds the validator sets. It is immutable, and stays in memory so that consensus reads no disk.
type stake struct {
	_       struct{} `cbor:",toarray"`
	Epoch   uint64
	Current validators
	Next    validators // of the following epoch
	Wanted  validators // as the application has set them
}

type validators = []ledger.Validator

// epochAt is ledger.Staked's EpochAt for epochs of a length, which is 0 if any block can begin one.
func (s *stake) epochAt(slot chain.Slot, length uint64) (e ledger.Epoch, settled bool) {
	if length == 0 || uint64(slot)/length <= s.Epoch {
		return ledger.Epoch{Number: s.Epoch, Validators: s.Current}, length > 0
	}
	number := uint64(slot) / length
	if number == s.Epoch+1 {
		return ledger.Epoch{Number: number, Validators: s.Next}, true
	}
	return ledger.Epoch{Number: number, Validators: s.Wanted}, false
}

// beginBlock enters the epoch of a slot.
func (s *stake) beginBlock(slot chain.Slot, length uint64) *stake {
	if e, _ := s.epochAt(slot, length); e.Number != s.Epoch {
		return &stake{Epoch: e.Number, Current: e.Validators, Next: s.Wanted, Wanted: s.Wanted}
	}
	return s
}

// endBlock puts the block's changes into effect, unless epochs have a length.
func (s *stake) endBlock(length uint64) *stake {
	if length > 0 || (ledger.Epoch{Validators: s.Current}).SameSet(ledger.Epoch{Validators: s.Wanted}) {
		return s
	}
	return &stake{Epoch: s.Epoch + 1, Current: s.Wanted, Next: s.Wanted, Wanted: s.Wanted}
}

func (c *Context) wanted() validators {
	d := c.draft
	if d.stake == nil {
		d.stake = new(stake)
		if err := readRecord(d.read, stakeKey, d.stake); err != nil {
			d.abort(err)
		}
	}
	c.spend(readCost + len(d.stake.Wanted)/validatorsPerCost)
	return d.stake.Wanted
}

// Validators returns the validators with all changes so far, whether or not they are in effect yet.
func (c *Context) Validators() []ledger.Validator { return slices.Clone(c.wanted()) }

// WeightDelay returns the most seconds by which Genesis.EpochSlots delays the effect of SetWeight. It
// is 0 in a view, in a dry run, and in an Init with large Genesis.Data.
func (c *Context) WeightDelay() int64 { return c.draft.weightDelay }

// twoEpochs returns seconds, rounded up, and no more than a time.Duration holds.
func twoEpochs(epochSlots uint64, slot time.Duration) int64 {
	if epochSlots == 0 {
		return 0
	}
	slots := min(epochSlots, uint64(math.MaxInt64/2/slot))
	return int64((2*time.Duration(slots)*slot-1)/time.Second) + 1
}

// Weight returns the weight of a key among [Context.Validators], or 0.
func (c *Context) Weight(key sign.PublicKey) uint64 {
	return ledger.Epoch{Validators: c.wanted()}.WeightOf(key)
}

// SetWeight sets a key's voting weight; 0 removes the validator. Genesis.EpochSlots says when that
// takes effect. Round-robin leaders and logs such as Raft keep the genesis keys. The error is a
// [Refusal], and nothing changes, if the set would be empty, too large or too heavy, or if a punished
// key would gain weight.
//
// Every node keeps a block that changes the validators for ever, and every new node downloads it. So set
// Genesis.EpochSlots, or change weights only once per period.
func (c *Context) SetWeight(key sign.PublicKey, weight uint64) error {
	c.spend(writeCost)
	d, set := c.draft, ledger.Epoch{Validators: c.Validators()}
	old, standingKey := set.WeightOf(key), standingPrefix+string(key[:])
	others, i := set.Total()-old, slices.IndexFunc(set.Validators, func(v ledger.Validator) bool { return v.Key == key })
	switch {
	case weight == old:
		return nil
	case weight > old && d.number(standingKey) == punished:
		return refusef("key %v was punished and cannot gain weight", key)
	case weight > ledger.WeightMax-others:
		return refusef("the weight is %d, limit is %d", weight, ledger.WeightMax-others)
	case weight == 0 && others == 0:
		return Refusal("the last validator cannot leave")
	case weight == 0:
		set.Validators = slices.Delete(set.Validators, i, i+1)
	case i >= 0:
		set.Validators[i].Weight = weight
	case len(set.Validators) >= ValidatorsMax:
		return refusef("the limit of %d validators is reached", ValidatorsMax)
	default:
		set.Validators = append(set.Validators, ledger.Validator{Key: key, Weight: weight})
		d.setNumber(standingKey, bonded)
		d.markSeen(key)
	}
	changed := *d.stake
	changed.Wanted, d.stake = set.Validators, &changed
	return nil
}
