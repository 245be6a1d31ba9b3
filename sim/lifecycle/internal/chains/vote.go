package chains

import (
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
)

// requestUpgrade sends the transactions that ask for the next release: that of one validator, or the
// votes of all.
func (w *network) requestUpgrade(proposer *member, height chain.BlockNo) (requests []*transaction, _ error) {
	if w.ledger.Vote == nil {
		x := proposer.account.add(w.ledger.Upgrade(height))
		x.optional = true
		return []*transaction{x}, nil
	}
	for _, m := range w.membersWhere(func(m *member) bool { return m.stake.most > 0 }) {
		owner, err := w.ownerOf(m)
		if err != nil {
			return nil, err
		}
		x := owner.add(w.ledger.Vote(m.key.Public(), height))
		x.optional = true
		x.isVote = true
		requests = append(requests, x)
	}
	return requests, nil
}

// ownerOf returns the account that votes for a validator.
func (w *network) ownerOf(m *member) (*account, error) {
	if w.ledger.Owner == nil {
		return m.account, nil
	}
	funded := w.funded()
	owner := w.ledger.Owner(m.key.Public(), funded)
	i := slices.Index(funded, owner)
	if i < 0 {
		return nil, fmt.Errorf("the Chain's Owner returns %v, which is not among the accounts", owner)
	}
	return w.accounts[i], nil
}

// funded returns the keys of the accounts.
func (w *network) funded() (keys []sign.PublicKey) {
	for _, a := range w.accounts {
		keys = append(keys, a.key.Public())
	}
	return keys
}

// readVote notes whether a transaction of a final block is a vote that has scheduled the upgrade.
func (w *network) readVote(b chain.Block, x *transaction) error {
	if !x.isVote {
		return nil
	}
	receipt, err := w.ledger.Receipt(b, x.id)
	x.decided = err == nil && w.ledger.Decided(receipt)
	return err
}

// schedules reports whether a request is final and has scheduled the upgrade at a height.
func (x *transaction) schedules(height chain.BlockNo) bool {
	if x.isVote {
		return x.decided
	}
	return 0 < x.height && x.height < height
}
