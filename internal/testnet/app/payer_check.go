package app

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/chainsel/disk"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/payment"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/store"
)

// An account outlives its store, since it follows from the host key. A store that was restored, or has begun
// on a running or relaunched chain, may thus lack names that have been paid. It compares its records with the account
// once. No other store does, because a nonce without a record is ordinary there: AccountKey has used it, or v0.10.0.
const (
	incompleteKey = paymentsPrefix + "incomplete"
	checkedPrefix = paymentsPrefix + "checked/" // and an account that has passed since
)

func checkedKey(account sign.PrivateKey) string { return checkedPrefix + account.Public().String() }

// resumeOption is the operator's way out of spec.ErrRecordsLost. It names a nonce, so that a value which stays
// in config.json does not cover the next loss. No option of a program has a dot.
func resumeOption() spec.Field {
	return spec.Field{
		Name: "payments.resume-at", Kind: spec.Number, Default: "0",
		Help: "after a lost or restored store, pay again although the names of the payments below this nonce are unknown",
	}
}

// markIfNew marks a store without blocks as incomplete.
func (p *Prepared) markIfNew(ctx context.Context) error {
	if len(p.app.attachments) == 0 || p.cfg.HostKey.IsZero() {
		return nil
	}
	if hasBlocks, err := hasKeys(p.cfg.Store, disk.Prefix); hasBlocks || err != nil {
		return err
	}
	changes := []payment.Change{put(incompleteKey, true)}
	if env.Now(ctx).Before(p.cfg.Genesis.SlotStart(1)) { // the chain has no block, but a relaunch keeps the nonces
		for _, a := range p.app.attachments {
			if key := p.attached.host.named[a.Name].key; p.ledger.unusedAtGenesis(p.app.Address(key.Public())) {
				changes = append(changes, put(checkedKey(key), true))
			}
		}
	}
	return writeDurably(ctx, p.cfg.Store, changes...)
}

// unusedAtGenesis reports whether the genesis state shows that an account has made no transaction. A node that
// lacks the exported state cannot read the account, and may get that state later, as a file or by state sync.
func (t typed[S, X]) unusedAtGenesis(address string) bool {
	if t.spec.Account == nil { // such a ledger has no payments
		return true
	}
	account, err := t.spec.Account(t.base.Initial, address)
	return err == nil && account.Next == 0
}

func hasKeys(st store.Store, prefix string) (bool, error) {
	for _, err := range store.Under(st, prefix).Scan(nil, nil) {
		return true, err
	}
	return false, nil
}

// markIncomplete makes each account compare its records with the chain before its next new payment.
func markIncomplete(ctx context.Context, st store.Store) error {
	changes := []payment.Change{put(incompleteKey, true)}
	for e, err := range store.Under(st, checkedPrefix).Scan(nil, nil) {
		if err != nil {
			return err
		}
		changes = append(changes, payment.Change{Key: checkedPrefix + string(e.Key)})
	}
	return writeDurably(ctx, st, changes...)
}

// checkRecords decides whether the account may make new payments in this run of the node.
func (p *payer) checkRecords(ctx context.Context) error {
	st := p.node.cfg.Store
	_, incomplete := st.Get([]byte(incompleteKey))
	_, passed := st.Get([]byte(checkedKey(p.key)))
	for _, err := range []error{incomplete, passed} {
		if err != nil && !errors.Is(err, store.ErrNotFound) {
			return err
		}
	}
	if incomplete == nil && passed != nil && p.node.app.hasAccounts { // without nonces to compare, each payment fails anyway
		explained, next, err := p.compareNonces(ctx)
		if err == nil && explained >= next {
			err = writeDurably(ctx, st, put(checkedKey(p.key), true))
		}
		if err != nil {
			return err
		}
		if explained < next {
			p.refusal = fmt.Errorf("%w: it is new or was restored, and knows nothing of the nonces %d to %d. Make sure that the program "+
				"will not ask for those payments again, and start the node with --%s %d",
				spec.ErrRecordsLost, explained, next-1, optionName(spec.Attachment{Name: p.attachment}, resumeOption()), next)
		}
	}
	p.checked.Store(ctx, true)
	return nil
}

// compareNonces waits until the node has caught up. It returns the account's next nonce, and the first one
// that neither the records, nor the program's own transactions, nor the operator explain.
func (p *payer) compareNonces(ctx context.Context) (explained, next uint64, _ error) {
	n, own := p.node, &ownTransactions{payer: p, byNonce: map[uint64][]chain.Hash{}}
	if err := own.collect(ctx, func(tx *stm.Tx) bool { return n.Core.Health().Ready(tx) == nil }); err != nil {
		return 0, 0, err
	}
	account, err := n.states.account(ctx, p.address)
	if err != nil {
		return 0, 0, err
	}
	if err := own.collect(ctx, func(*stm.Tx) bool { return true }); err != nil { // all that the account shows
		return 0, 0, err
	}
	isLive := func(id chain.Hash) bool {
		stage := stm.Peek(ctx, func(tx *stm.Tx) mempool.Stage { return n.Core.TxStatus(tx, id).Stage })
		return stage == mempool.Pending || stage == mempool.Included
	}
	err = p.turn.With(ctx, 1, func(context.Context) (err error) { // or a payment could be settled between the two reads
		if explained, err = p.records.afterPaid(); err != nil {
			return err
		}
		return p.records.eachOpen(explained, func(open *openPayment) error {
			if isLive(open.id()) {
				explained = open.Nonce + 1
			}
			return nil
		})
	})
	explained = max(explained, p.resumeAt)
	for slices.ContainsFunc(own.byNonce[explained], isLive) {
		explained++
	}
	return explained, account.Next, err
}

// ownTransactions are those of the account that this node has been given, as by a program that signs with AccountKey.
type ownTransactions struct {
	payer   *payer
	ticket  uint64 // in the pool
	byNonce map[uint64][]chain.Hash
}

// collect reads the pool's new transactions until there are none, and done holds.
func (o *ownTransactions) collect(ctx context.Context, done func(*stm.Tx) bool) error {
	n := o.payer.node
	for {
		var ticket uint64
		var more bool
		raw, err := stm.Query(ctx, func(tx *stm.Tx) (raw []byte) {
			var id chain.Hash
			ticket, id, _, more = n.pool.After(tx, o.ticket)
			tx.Check(more || done(tx))
			if more && n.pool.Journaled(tx, id) { // a peer may hand us a payment of the lost store
				raw, _ = n.pool.Bytes(tx, id)
			}
			return raw
		})
		if err != nil || !more {
			return err
		}
		o.ticket = ticket
		if raw == nil || n.app.Describe == nil {
			continue
		}
		if d, err := n.app.Describe(raw); err == nil && d.From == o.payer.address {
			o.byNonce[d.Nonce] = append(o.byNonce[d.Nonce], chain.HashOf(raw))
		}
	}
}
