package authority

import (
	"errors"
	"fmt"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/stm/persist"
)

// Account is what a key owns, and how many payments it has made.
type Account struct{ Balance, Nonce uint64 }

// State holds the accounts, whose balances must add up to a uint64. Its zero value is empty. Set returns a
// new state without copying all accounts, and leaves the old one to the forks that share it.
type State = persist.Trie[sign.PublicKey, Account]

// Payment is valid if its Amount is positive, the sender's account covers that and the Fee, and has its Nonce.
type Payment struct {
	From, To      sign.PublicKey
	Amount, Nonce uint64

	// Fee is burnt, and a higher one gets into a block first. A payment without one has no such field, so
	// chains that began without fees still replay.
	Fee uint64 `cbor:",omitempty"`
}

type signedPayment struct {
	Payment   Payment
	Signature sign.Signature
}

// Sign returns the transaction that makes a payment on the network of a genesis.
func Sign(g chain.Genesis, key sign.PrivateKey, p Payment) ([]byte, error) {
	content, err := chain.Marshal(p)
	if err != nil {
		return nil, err
	}
	return chain.Marshal(signedPayment{p, newLedger(g).domain.Sign(key, content)})
}

// ledger serves both the chain and the pool. A body is the list of its transactions.
type ledger struct{ domain sign.Domain }

func newLedger(g chain.Genesis) ledger {
	return ledger{sign.Domain{Kind: "payment", Version: 1, Genesis: g.Hash()}}
}

func (l ledger) Parse(raw []byte) (Payment, error) {
	var x signedPayment
	if err := chain.Unmarshal(raw, &x); err != nil {
		return Payment{}, err
	}
	if x.Payment.Amount == 0 { // or any key could add accounts to the state for nothing
		return Payment{}, errors.New("payment of nothing")
	}
	content, err := chain.Marshal(x.Payment)
	if err != nil {
		return Payment{}, err
	}
	return x.Payment, l.domain.Verify(x.Payment.From, content, x.Signature)
}

func (ledger) Check(s State, p Payment) (State, error) {
	from, _ := s.Get(p.From) // an unknown key has an empty account
	if from.Nonce != p.Nonce || from.Balance < p.Amount || from.Balance-p.Amount < p.Fee {
		return State{}, fmt.Errorf("payment of %d with fee %d and nonce %d, but the account is %+v", p.Amount, p.Fee, p.Nonce, from)
	}
	s = s.Set(p.From, Account{from.Balance - p.Amount - p.Fee, from.Nonce + 1})
	to, _ := s.Get(p.To)
	return s.Set(p.To, Account{to.Balance + p.Amount, to.Nonce}), nil
}

func (ledger) Transactions(b chain.Block) ([][]byte, error) {
	var raws [][]byte
	err := chain.Unmarshal(b.Body, &raws)
	return raws, err
}

// Apply refuses only what Parse or Check does, so every block that the pool fills is valid.
func (l ledger) Apply(s State, b chain.Block) (State, error) {
	raws, err := l.Transactions(b)
	if err != nil {
		return State{}, err
	}
	for _, raw := range raws {
		p, err := l.Parse(raw)
		if err != nil {
			return State{}, err
		}
		s, err = l.Check(s, p)
		if err != nil {
			return State{}, err
		}
	}
	return s, nil
}
