package folder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
)

// UnnamedPayment is a transaction of any ledger. It is open in the key's history from before it leaves until
// Report has returned an outcome. An equal payment finishes an open one whose command has ended.
type UnnamedPayment struct {
	Draft Draft
	Again bool // forget the equal open payment, and pay anew; see also ErrNodeBehind and ErrUnrecorded

	// Order, if set, takes the place of that guess: the calls with one Order and equal drafts are one payment,
	// for as long as the history lists it.
	Order string

	// Report is called once the node has the transaction. resumed says that it is that of an earlier call.
	// After an [UncertainError] the payment stays open.
	Report func(raw []byte, resumed bool) error
}

// UncertainError marks an error after which a payment without a name may have run.
type UncertainError struct{ Err error }

// Error returns the text of Err.
func (e UncertainError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e UncertainError) Unwrap() error { return e.Err }

// Send hands a payment to n, with a nonce of its own or as an earlier call has signed it.
func (w Wallet) Send(ctx context.Context, n *api.Client, u UnnamedPayment) error {
	p := &payer{wallet: w, node: n, draft: u.Draft, again: u.Again, order: u.Order, salt: max(env.Rand(ctx).Uint32(), 1)}
	defer p.release()
	t, err := p.handOver(ctx)
	if err != nil && t.raw != nil && !errors.Is(err, ErrUnrecorded) && (!isRefusal(err) || lostNonce(err)) {
		return UncertainError{err}
	}
	if err != nil {
		return err
	}
	outcome := u.Report(t.raw, t.resumed)
	if errors.As(outcome, new(UncertainError)) {
		return p.adviseRepeat(t, outcome)
	}
	return cmp.Or(p.settle(ctx, t, outcome == nil), outcome)
}

// adviseRepeat adds to an uncertain outcome whether an equal command would find t.
func (p *payer) adviseRepeat(t signed, outcome error) error {
	if t.Open && (p.saved || t.resumed) {
		return fmt.Errorf("%w; the same command goes on with it", outcome)
	}
	return fmt.Errorf("%w; it cannot be recorded in %s, so check it with tx show, and do not repeat the command", outcome, p.history.file)
}

// payer is one call of Send.
type payer struct {
	wallet Wallet
	node   *api.Client
	draft  Draft
	again  bool
	order  string
	salt   uint32

	peer    string
	era     uint64
	history *history // valid while the call holds the key's lock
	saved   bool     // the history has the transaction that was posted last

	claims   []io.Closer // keep equal commands away from the entries that this one works on
	unlocked bool        // an entry could not be claimed
	forms    []signed    // the earlier transactions of the payment that this call goes on with
}

// handOver returns once the node has the payment's transaction. With an error, it returns the one that may have left.
func (p *payer) handOver(ctx context.Context) (none signed, _ error) {
	lock, err := awaitLock(ctx, p.draft.From.File)
	if err != nil {
		return none, err
	}
	defer lock.Close()
	status, err := SameNetwork(ctx, p.node, p.wallet.Dir)
	if err != nil {
		return none, err
	}
	p.peer = status.PeerID
	p.era = status.Origin.Era
	p.history = p.wallet.history(p.draft.From, p.era)
	if err := p.history.check(); err != nil {
		return none, err
	}
	t, err := p.resume(ctx)
	if errors.Is(err, errNotPaid) {
		t, err = p.submit(ctx)
	}
	if err != nil {
		return t, err
	}
	t.Node, t.Era = p.peer, p.era
	t.Taken = true
	t.Refused = false
	t.Open = !p.unlocked // without the claim, a concurrent equal command would take it for its own
	p.history.put(t.sentTransfer)
	return t, nil
}

// settle ends a payment whose outcome has been reported. If that cannot be recorded, the command must fail,
// since the next equal one would succeed without paying.
func (p *payer) settle(ctx context.Context, t signed, succeeded bool) error {
	lock, err := awaitLock(ctx, p.draft.From.File)
	if err == nil {
		defer lock.Close()
		p.history = p.wallet.history(p.draft.From, p.era)
		for _, other := range p.forms {
			if other.Hash != t.Hash && succeeded { // after a failure, it may have taken the nonce
				p.history.remove(other.Hash)
			}
		}
		if p.history.settle(t.Hash) {
			return nil
		}
		err = fmt.Errorf("%s cannot be written", p.history.file)
	}
	return UncertainError{fmt.Errorf("%v was accepted, but is still recorded as open, so the next equal command only finishes it: %w", t.Hash, err)}
}

// claim keeps equal commands from finishing an entry until this call returns. The calls of an order must find it.
func (p *payer) claim(t signed) {
	if p.order != "" {
		return
	}
	claim, err := p.history.claim(t.Hash)
	if err == nil {
		p.claims = append(p.claims, claim)
	} else if !errors.Is(err, ErrInUse) { // under the key's lock, only this call can have claimed it since it has looked
		p.unlocked = true
	}
}

func (p *payer) release() {
	for _, claim := range p.claims {
		_ = claim.Close() // the lock ends in any case
	}
}
