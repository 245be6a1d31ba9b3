package app

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/stm"
	"github.com/synodkit/synod/sync/gate"
)

const (
	paymentNameBytesMax = 256
	payerRetryPause     = 5 * time.Second
)

// payer makes the payments of one attachment, each of them once. As under tx --payment-id, a name gets one
// nonce, which is durable before its transaction leaves, and only a final block ends that. Package payment
// cannot do this job, since it needs a kvledger behind an HTTP port, and waits for that block.
type payer struct {
	node       *Node
	attachment string
	key        sign.PrivateKey
	address    string
	records    paymentRecords
	resumeAt   uint64 // see resumeOption

	turn    *gate.Semaphore // held by whoever changes the records, so that no two payments get one nonce
	added   stm.Var[uint64] // counts new records
	checked stm.Var[bool]   // checkRecords has ended
	refusal error           // of new names; set before checked
}

// startPayer starts the tasks of an attachment's account in the node's scope.
func (l *Listening) startPayer(n *Node, named *namedAttachment) *payer {
	account := named.key.Public()
	p := &payer{
		node: n, attachment: named.Name, key: named.key, address: n.app.Address(account), records: recordsOf(n.cfg.Store, account),
		resumeAt: l.attached.host.options.Number(optionName(named.Attachment, resumeOption())), turn: gate.NewSemaphore(1),
	}
	l.scope.Go("check payments", p.retrying(p.checkRecords))
	l.scope.Go("settle payments", p.retrying(p.settleForever))
	return p
}

// retrying repeats a task until it succeeds, since nothing of an attachment may stop its node.
func (p *payer) retrying(task func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		for {
			err := task(ctx)
			if err == nil || ctx.Err() != nil {
				return nil
			}
			p.node.cfg.logger().WarnContext(ctx, "cannot follow the attachment's payments", "attachment", p.attachment, "error", err)
			if env.Sleep(ctx, payerRetryPause) != nil {
				return nil
			}
		}
	}
}

// send is spec.Provided.Send.
func (p *payer) send(ctx context.Context, name, action string, args spec.Args) (id chain.Hash, _ error) {
	err := p.awaitCheck(ctx, name)
	if err == nil {
		err = p.turn.With(ctx, 1, func(ctx context.Context) (err error) {
			id, err = p.pay(ctx, name, action, args)
			return err
		})
	}
	if err != nil {
		return chain.Hash{}, fmt.Errorf("the payment %.80q from the account %s: %w", name, p.address, err)
	}
	return id, nil
}

// awaitCheck returns nil if the records can tell whether a name has been paid.
func (p *payer) awaitCheck(ctx context.Context, name string) error {
	if name == "" || len(name) > paymentNameBytesMax {
		return fmt.Errorf("its name has %d bytes, want 1 to %d", len(name), paymentNameBytesMax)
	}
	if _, known, err := p.records.named(name); known || err != nil {
		return err
	}
	if err := stm.Await(ctx, p.checked.Get); err != nil {
		return err
	}
	return p.refusal
}

func (p *payer) pay(ctx context.Context, name, action string, args spec.Args) (chain.Hash, error) {
	digest := digestOf(action, args)
	record, known, err := p.records.named(name)
	switch {
	case err != nil:
		return chain.Hash{}, err
	case !known:
		return p.begin(ctx, name, digest, action, args)
	case record.Digest != digest:
		return chain.Hash{}, fmt.Errorf("%w: transaction %v", spec.ErrOtherPayment, record.ID)
	}
	return record.ID, p.repeat(ctx, record)
}

// digestOf covers the arguments as they were given. A later version of the ledger may have other defaults.
func digestOf(action string, args spec.Args) chain.Hash {
	text := fmt.Appendf(nil, "%d:%s", len(action), action)
	for _, field := range slices.Sorted(maps.Keys(args)) {
		text = fmt.Appendf(text, "%d:%s%d:%s", len(field), field, len(args[field]), args[field])
	}
	return chain.HashOf(text)
}

// begin signs a new payment, stores it and submits it.
func (p *payer) begin(ctx context.Context, name string, digest chain.Hash, action string, args spec.Args) (id chain.Hash, err error) {
	open := &openPayment{Name: name, From: stm.Peek(ctx, p.node.Core.Finalized).BlockNo + 1}
	if open.Nonce, err = p.nextNonce(ctx); err != nil {
		return id, err
	}
	if open.Signed, err = p.sign(ctx, open, action, args); err != nil {
		return id, err
	}
	var twin openPayment
	if found, err := p.records.get(open.key(), &twin); err != nil {
		return id, err
	} else if found { // on a ledger without salts, one transaction would pass for both payments
		return id, fmt.Errorf("the ledger has refused the equal payment %.80q, which still has the nonce %d", twin.Name, twin.Nonce)
	}
	if err := p.records.add(ctx, digest, open); err != nil {
		return id, err
	}
	p.added.Store(ctx, p.added.Load(ctx)+1)
	err = p.submit(ctx, open)
	if _, refused := errors.AsType[*api.InvalidError](err); refused { // nobody has seen it, so its name is free again
		err = errors.Join(err, p.records.erase(ctx, open))
	}
	return open.id(), err
}

// nextNonce returns the nonce for a new payment.
func (p *payer) nextNonce(ctx context.Context) (uint64, error) {
	next, err := p.awaitPaid(ctx)
	if err != nil {
		return 0, err
	}
	// A crash or an error may have come between a record and the pool. Such a payment keeps its nonce, unless
	// the ledger refuses it: all later payments would otherwise wait behind it for ever.
	err = p.records.eachOpen(next, func(open *openPayment) error {
		if open.InDoubt { // the new payment may be its replacement, and the ledger may take both by now
			return nil
		}
		if err := p.submit(ctx, open); !isRefusal(err) {
			return err
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	account, err := p.node.states.account(ctx, p.address)
	return account.Next, err
}

// awaitPaid returns the account's next nonce once the chain has all settled payments. After a rollback of the
// store it lacks some for a while, and would suggest their nonces.
func (p *payer) awaitPaid(ctx context.Context) (uint64, error) {
	afterPaid, err := p.records.afterPaid()
	for err == nil {
		tip := stm.Peek(ctx, p.node.Core.Tip)
		var account spec.Account
		if account, err = p.node.states.account(ctx, p.address); err != nil || account.Next >= afterPaid {
			return account.Next, err
		}
		err = stm.Await(ctx, func(tx *stm.Tx) bool { return p.node.Core.Tip(tx) != tip })
	}
	return 0, err
}

// sign signs an action for the version of the ledger that is in force.
func (p *payer) sign(ctx context.Context, open *openPayment, action string, args spec.Args) ([]byte, error) {
	n := p.node
	ledger, err := n.Ledger(ctx)
	if err != nil {
		return nil, err
	}
	actions := n.app.Actions
	if ledger.Schema != nil {
		actions = n.app.ActionsOf(ledger.Schema.Version)
	}
	var names []string
	for _, a := range actions {
		names = append(names, a.Name)
	}
	at := slices.Index(names, action)
	if at < 0 {
		return nil, fmt.Errorf("the ledger has no action %.80q: want one of %v", action, names)
	}
	salt := chain.HashOf([]byte(open.Name)) // keeps an equal transaction of AccountKey from passing for this one
	r := spec.Request{
		Genesis: n.identity.Genesis, Ledger: n.cfg.Genesis.Ledger, Key: p.key, Nonce: open.Nonce, Salt: max(1, binary.BigEndian.Uint32(salt[:])),
	}
	if r.Args, err = n.app.CheckAction(actions[at], args); err != nil {
		return nil, err
	}
	return actions[at].Sign(r)
}

// repeat submits the stored transaction of a payment again, or returns its outcome.
func (p *payer) repeat(ctx context.Context, record paymentRecord) error {
	if record.Outcome != unsettled {
		return record.failure()
	}
	open := new(openPayment)
	if _, err := p.records.get(openKey(record.Nonce, record.ID), open); err != nil {
		return err
	}
	refusal := p.submit(ctx, open)
	if !isRefusal(refusal) {
		return errors.Join(refusal, p.records.setInDoubt(ctx, open, false))
	}
	// This comes before the outcome, or the pool could revive the payment and see it into a block between the two.
	retrying := stm.Peek(ctx, func(tx *stm.Tx) bool { return p.node.pool.Journaled(tx, record.ID) })
	result, err := p.outcomeOf(ctx, open) // settleForever may not have come so far
	if err != nil {
		return err
	}
	if result != unsettled {
		record.Outcome = result
		return record.failure()
	}
	if retrying { // it runs as soon as the account has funds again, and a payment under another name would run too
		return fmt.Errorf("transaction %v is refused for now, but the pool still tries it at each block, so repeat the call: %w", record.ID, refusal)
	}
	if err := p.records.setInDoubt(ctx, open, true); err != nil {
		return err
	}
	return fmt.Errorf("%w: transaction %v with nonce %d is refused: %w", spec.ErrPaymentInDoubt, record.ID, record.Nonce, refusal)
}

// failure returns the error for a settled payment, or nil if it was made.
func (r paymentRecord) failure() error {
	switch r.Outcome {
	case paid:
		return nil
	case nonceTaken:
		return fmt.Errorf("%w: transaction %v had nonce %d", spec.ErrNonceTaken, r.ID, r.Nonce)
	}
	return fmt.Errorf("%w: nonce %d is used, and this node lacks blocks that may hold transaction %v", spec.ErrPaymentInDoubt, r.Nonce, r.ID)
}

// submit returns nil if the pool or a block has the payment.
func (p *payer) submit(ctx context.Context, open *openPayment) error {
	_, err := p.node.Submit(ctx, open.Signed)
	if _, included := errors.AsType[*api.IncludedError](err); included {
		return nil
	}
	return err
}

// isRefusal reports whether an error of submit is the ledger's verdict on the transaction.
func isRefusal(err error) bool {
	_, invalid := errors.AsType[*api.InvalidError](err)
	return invalid || errors.Is(err, mempool.ErrUnsure)
}
