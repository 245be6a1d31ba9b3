package coin

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/consensus/leaderschedule"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/state"
)

// Ledger gives blocks their meaning: it is the Ledger of a node of State and Transfer. All methods are pure functions of their arguments and
// of the genesis, never panic, and may be called by any number of goroutines.
type Ledger struct {
	genesis  chain.Hash
	schedule *leaderschedule.Schedule
	known    *sign.Known // transfers, by ID: a node verifies each about once, when it is offered, not again in its block
	supply   uint64      // of the genesis, for ever

	senders    *senderCache
	firstEpoch *ledger.Epoch
	staking    *stakingRules // nil if the genesis has bare allocations
	queues     bool          // early nonces
}

// NewLedger is the ledger of a genesis, whose field Ledger holds allocations, and the state it starts from. The error is a *chain.GenesisError.
func NewLedger(g chain.Genesis) (Ledger, State, error) { return newLedger(g, nil) }

func newLedger(g chain.Genesis, db *state.DB) (Ledger, State, error) {
	schedule, err := leaderschedule.New(g)
	if err != nil {
		return Ledger{}, State{}, err
	}
	s, err := initial(g)
	if err != nil {
		return Ledger{}, State{}, err
	}
	first := ledger.GenesisEpoch(g)
	l := Ledger{genesis: g.Hash(), schedule: schedule, known: sign.NewKnown(verifiedMax), senders: new(senderCache), firstEpoch: &first}
	if p, _, _ := cutStaking(g.Ledger); p != nil { // initial has checked it
		l.staking, l.queues = &stakingRules{Staking: *p, db: db}, true
		if s, err = l.staking.initial(s, first); err != nil {
			return Ledger{}, State{}, err
		}
	}
	l.supply = s.supply
	return l, s, nil
}

// Leader is the address that the fees of a slot's block go to: that of the key whose slot it is.
// A staking chain pays its validators by weight instead.
func (l Ledger) Leader(slot chain.Slot) Address {
	return AddressOf(l.schedule.Key(l.schedule.Leader(slot)))
}

// Parse decodes a transfer and checks all that needs no state, cheapest first: form, network, signature. The error is a *[MalformedError],
// *[NetworkError] or *[SignatureError].
func (l Ledger) Parse(raw []byte) (Transfer, error) {
	t, err := parseTransfer(raw, l.staking != nil)
	if err != nil {
		if staking, unknown := ParseTransaction(raw); unknown == nil && staking.Kind != Payment {
			err = malformed("a change of stake, but the genesis has no staking (see --epoch-slots)")
		}
		return Transfer{}, err
	}
	if err := l.ours(t); err != nil {
		return Transfer{}, err
	}
	if _, err := l.verify([]Transfer{t}, [][]byte{raw}); err != nil {
		return Transfer{}, err
	}
	return t, nil
}

func (l Ledger) ours(t Transfer) error {
	if l.staking == nil && (t.Kind != Payment || t.Evidence != nil) {
		return fmt.Errorf("%w: %w", ErrTransfer, ErrNoStaking)
	}
	if want := networkOf(l.genesis); t.Evidence == nil && t.Network != want {
		return &NetworkError{want, t.Network}
	}
	return nil
}

// Check is the state after a transfer, its fee not yet credited, or why it is not valid there: a *[NonceError], a *[FundsError], or what
// [Ledger.Parse] would say. It does all but verify the signature, which Parse did.
func (l Ledger) Check(s State, t Transfer) (State, error) {
	if err := t.check(); err != nil {
		return s, err
	}
	if err := l.ours(t); err != nil {
		return s, err
	}
	if t.Evidence != nil {
		return l.staking.slash(s, t.Evidence.Offender)
	}
	from := l.senders.addressOf(t.From)
	sender, err := s.Lookup(from)
	switch {
	case err != nil:
		return s, err
	case t.Nonce != sender.Next:
		return s, l.wrongNonce(from, sender, t)
	case t.debit() > sender.Balance:
		return s, &FundsError{from, sender.Balance, t.debit()}
	}
	after := s.charge(from, sender, t)
	switch t.Kind {
	case Payment:
		after = after.credit(t.To, t.Amount) // read anew: a transfer to oneself
	case Bond:
		after, err = l.staking.bond(after, t.From, t.Amount)
	case Unbond:
		after, err = l.staking.unbond(after, t.From, t.Amount)
	}
	if err != nil {
		return s, err
	}
	return after, nil
}

// Traits are what a pool may know of a transfer: its fee is its value, the sender's nonce its place.
func (l Ledger) Traits(t Transfer) mempool.Traits {
	if t.Evidence != nil { // fees must not crowd it out
		return mempool.Traits{Value: math.MaxUint64, Space: 1, Parts: []string{bookKey}}
	}
	from, to := l.senders.addressOf(t.From), string(t.To[:])
	if t.Kind != Payment {
		to = bookKey
	}
	return mempool.Traits{
		Value: t.Fee, Space: 1, Place: string(binary.BigEndian.AppendUint64(from[:], t.Nonce)), Parts: []string{string(from[:]), to},
	}
}

// Changed names the accounts that a block changes. On a staking chain it names the stakes too, but
// not who is paid fees or unbonded stake: such a credit invalidates nothing, and Adopt carries it over.
func (l Ledger) Changed(b chain.Block) []string {
	leader := l.Leader(b.Header.Slot())
	out := []string{string(leader[:])}
	if l.staking != nil {
		out[0] = bookKey
	}
	_, ts, _, _ := l.decodeBody(b.Body) // of a block that was applied
	for _, t := range ts {
		from := l.senders.addressOf(t.From)
		out = append(out, string(from[:]), string(t.To[:]))
	}
	return out
}

// Adopt is state to with some accounts as they are in from.
func (l Ledger) Adopt(to, from State, accounts []string) State {
	if to.tree != nil {
		from.tree = to.tree.adopt(from.tree, accounts)
		return from
	}
	for _, name := range accounts {
		if a := Address([]byte(name)); to.Account(a) != from.Account(a) {
			to = to.set(a, from.Account(a))
		}
	}
	return to
}
