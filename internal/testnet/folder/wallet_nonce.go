package folder

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/payment"
	"github.com/synodkit/synod/mempool"
)

// Of the payments that draw the same nonce, only one runs. A node tells its own clients so. Two nodes
// cannot, so commands that share a directory also take turns and keep a history of what they sent.
const (
	noncePause = 50 * time.Millisecond
	nonceWaits = 200 // pauses for a node to learn of an earlier transfer
)

// Send signs a draft with a nonce of its own, hands it to n, and returns the encoded transaction. If the
// ledger takes a salt, a Send after a failed one with an equal draft goes on with that transaction. It
// fails once instead if that one may have run unnoticed, and also fails if another wallet takes the nonce.
func (w Wallet) Send(ctx context.Context, n *api.Client, d Draft) ([]byte, error) {
	lock, err := awaitLock(ctx, d.From.File)
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	status, err := SameNetwork(ctx, n, w.Dir)
	if err != nil {
		return nil, err
	}
	p := payer{node: n, peer: status.PeerID, era: status.Origin.Era, draft: d, history: w.history(d.From, status.Origin.Era)}
	if err := p.history.check(); err != nil {
		return nil, err
	}
	t, err := p.resume(ctx, w.inEachVersion(d))
	if err == nil && w.Resumed != nil {
		w.Resumed()
	}
	if errors.Is(err, errNotPaid) {
		t, err = p.submit(ctx)
	}
	if err != nil && t.raw != nil && (!isRefusal(err) || lostNonce(err)) {
		return nil, UncertainError{err}
	}
	if err != nil {
		return nil, err
	}
	p.history.put(t.sentTransfer)
	return t.raw, nil
}

// UncertainError marks an error after which a payment without a name may have run.
type UncertainError struct{ Err error }

// Error returns the text of Err.
func (e UncertainError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e UncertainError) Unwrap() error { return e.Err }

func isRefusal(err error) bool { return payment.HasStatus(err, http.StatusBadRequest) }

type signed struct {
	sentTransfer
	raw []byte
}

func awaitLock(ctx context.Context, path string) (io.Closer, error) {
	for {
		if lock, err := TryLock(path); !errors.Is(err, ErrInUse) {
			return lock, err
		}
		if err := env.Sleep(ctx, noncePause); err != nil {
			return nil, err
		}
	}
}

// payer finds a free nonce at one node.
type payer struct {
	node    *api.Client
	peer    string
	era     uint64
	draft   Draft
	history *history
}

func (p payer) sign(nonce uint64, salt uint32) (signed, error) {
	p.draft.request.Salt = salt
	raw, err := p.draft.Sign(nonce)
	return signed{sentTransfer{Hash: chain.HashOf(raw), Nonce: nonce, Node: p.peer, Era: p.era, Salt: salt}, raw}, err
}

// isEqual reports whether an earlier transaction was made from an equal draft.
func (p payer) isEqual(s sentTransfer) bool {
	t, err := p.sign(s.Nonce, s.Salt)
	return err == nil && t.Hash == s.Hash
}

// isSalted reports whether no other wallet can have made the same transaction.
func (p payer) isSalted(t signed) bool {
	first, err := p.sign(t.Nonce, 0)
	second, _ := p.sign(t.Nonce, 0) // a ledger that differs each time may not know of salts
	return err == nil && bytes.Equal(first.raw, second.raw) && !bytes.Equal(first.raw, t.raw)
}

var errNotPaid = errors.New("no earlier command has made this payment")

// findOpen returns the index of the open entry that an equal draft has made, or -1.
func (p payer) findOpen() int {
	return slices.IndexFunc(p.history.entries, func(s sentTransfer) bool { return s.Open && p.isEqual(s) })
}

// resume goes on with the transaction of an equal command that has failed, or returns errNotPaid. That
// command may have been on the other side of an upgrade, and signed the draft of another version.
func (p payer) resume(ctx context.Context, versions []Draft) (signed, error) {
	i := p.findOpen()
	inForce := i >= 0
	for _, d := range versions {
		if i < 0 {
			p.draft = d
			i = p.findOpen()
		}
	}
	if i < 0 {
		return signed{}, errNotPaid
	}
	earlier := p.history.entries[i]
	t, _ := p.sign(earlier.Nonce, earlier.Salt) // isEqual has signed it too
	account, err := p.awaitNonce(ctx, t.Nonce)
	if err != nil {
		return t, err
	}
	rival, confirmed := p.history.confirmed(t.Nonce)
	if account.Next <= t.Nonce && !confirmed { // otherwise t could replace the payment that has its nonce
		if !inForce { // t cannot be sent again, and its free nonce proves nothing, since the node may lag
			p.history.forget(t.Hash)
			if earlier.Refused {
				return signed{}, errNotPaid
			}
			return t, mayHaveRun(t)
		}
		err := p.postSalted(ctx, t)
		if err != nil && lostNonce(err) {
			return t, mayHaveRun(t)
		}
		if err != nil && account.Next < t.Nonce {
			return t, fmt.Errorf("%w; %w, so delete %s if both are lost", err, errNodeBehind, p.history.file)
		}
		return t, err
	}
	arrived, err := p.hasArrived(ctx, t)
	if err != nil || arrived && earlier.Refused {
		return t, err
	}
	// A failed lookup proves nothing, since the node may lag or have pruned. Only a rival in a final block does.
	replaced := false
	if !arrived && confirmed {
		if replaced, err = p.awaitFinal(ctx, rival); err != nil {
			return t, err
		}
	}
	p.history.forget(t.Hash)
	if replaced {
		return t, errNotPaid
	}
	return t, mayHaveRun(t)
}

// mayHaveRun is the error for a caller who may be repeating t, or may know that it has run and want another payment.
func mayHaveRun(t signed) error {
	return fmt.Errorf("nothing was sent: an equal command got no confirmation for transaction %v, and its nonce %d may be in use; "+
		"check it with tx show, since the next such command makes another payment", t.Hash, t.Nonce)
}

// awaitFinal reports whether a transaction reaches a final block within nonceWaits pauses.
func (p payer) awaitFinal(ctx context.Context, id chain.Hash) (bool, error) {
	for range nonceWaits {
		known, err := p.node.Tx(ctx, id)
		if err != nil || known.Final || known.Stage != api.Pending && known.Stage != api.Included {
			return known.Final, err
		}
		if err := env.Sleep(ctx, noncePause); err != nil {
			return false, err
		}
	}
	return false, nil
}

// awaitNonce returns the account once the node has the transactions before a nonce, or after nonceWaits pauses.
func (p payer) awaitNonce(ctx context.Context, nonce uint64) (api.Account, error) {
	for waits := 0; ; waits++ {
		account, err := p.node.Account(ctx, p.draft.From.Address)
		if err != nil || account.Next >= nonce || waits == nonceWaits {
			return account, err
		}
		if err := env.Sleep(ctx, noncePause); err != nil {
			return account, err
		}
	}
}

// submit never signs a salted transaction again after posting it. Without a salt, it signs again if the
// node has another transaction with the nonce, although a request that a proxy has repeated looks like that too.
func (p payer) submit(ctx context.Context) (t signed, _ error) {
	salt := max(env.Rand(ctx).Uint32(), 1)
	var refusal error
	for waits := 0; ; waits++ {
		account, err := p.node.Account(ctx, p.draft.From.Address)
		if err != nil {
			return t, err
		}
		if refusal != nil && account.Next == t.Nonce { // the nonce was not the reason
			return t, refusal
		}
		refusal = nil
		if t, err = p.sign(account.Next, salt); err != nil {
			return t, err
		}
		salted := p.isSalted(t)
		var answer *api.StatusError
		switch err = p.attempt(ctx, t, salted, waits < nonceWaits); {
		case err == nil, waits == nonceWaits:
			return t, err
		case errors.As(err, &answer) && answer.Status == http.StatusBadRequest && !salted:
			refusal = err
		case errors.Is(err, api.ErrDuplicate), errors.Is(err, errNodeBehind):
			if err := env.Sleep(ctx, noncePause); err != nil {
				return t, err
			}
		default:
			return t, err
		}
	}
}

var errNodeBehind = errors.New("the node has not seen an earlier transfer of this account")

// attempt submits t unless a named payment owns it, or another node was given an equal transfer or, while
// mayWait, its nonce.
func (p payer) attempt(ctx context.Context, t signed, salted, mayWait bool) error {
	for _, s := range p.history.entries {
		if s.holdsElsewhere(t.Nonce, p.peer) && (mayWait || p.isEqual(s)) {
			return fmt.Errorf("%w: %v with nonce %d went to %s; send there, or delete %s if that transfer is lost",
				errNodeBehind, s.Hash, s.Nonce, s.Node, p.history.file)
		}
		if s.Named && s.Hash == t.Hash { // without a salt, the two would be one payment
			return fmt.Errorf("nothing was sent: transaction %v belongs to an equal payment with a name, so repeat that one first", s.Hash)
		}
	}
	if salted {
		return p.postSalted(ctx, t)
	}
	err := p.post(ctx, t)
	// A lookup could not settle this, since another wallet's equal payment has the same hash.
	if api.MayHaveArrived(err) && !errors.Is(err, api.ErrDuplicate) {
		return fmt.Errorf("%w; the payment may have been made: check transaction %v with tx show before you pay again, "+
			"or repeat it with tx sign --nonce %d and tx submit", err, t.Hash, t.Nonce)
	}
	return err
}

func (p payer) post(ctx context.Context, t signed) error {
	id, err := p.node.SubmitNew(ctx, t.raw)
	if err == nil && id != t.Hash {
		return fmt.Errorf("the node took another transfer than the one sent: %v instead of %v", id, t.Hash)
	}
	return err
}

// postSalted returns nil if the node has t, by whatever way. Only a lost nonce ends t: after any other
// error it stays open in the history, since a proxy may have given it to another node too.
func (p payer) postSalted(ctx context.Context, t signed) error {
	t.Open = true
	saved := p.history.put(t.sentTransfer)
	err := p.post(ctx, t)
	if errors.Is(err, api.ErrDuplicate) { // the node may only be working on a copy, which can still fail
		_, err = p.node.Submit(ctx, t.raw)
		if err != nil && strings.HasPrefix(err.Error(), "included: ") {
			return nil
		}
	}
	if err == nil {
		return nil
	}
	if arrived, _ := p.hasArrived(ctx, t); arrived { // if this fails, the first error stands
		return nil
	}
	if lostNonce(err) { // the conflicting transaction may only be pending, so a copy of t at another node can still run
		p.history.forget(t.Hash)
		return fmt.Errorf("%w; another wallet may use this key: check transaction %v with tx show before you pay again, "+
			"since a proxy may have given it to another node", err, t.Hash)
	}
	if isRefusal(err) {
		t.Refused = true
		p.history.put(t.sentTransfer)
		return fmt.Errorf("%w; if a proxy may have given transaction %v to another node, check it with tx show before you send a corrected one", err, t.Hash)
	}
	if saved {
		return fmt.Errorf("%w; the payment may have been made, since transaction %v may have reached this or another node: "+
			"check it with tx show, or repeat only the same command, which looks for it first", err, t.Hash)
	}
	return fmt.Errorf("%w; the payment may have been made, since transaction %v may have reached this or another node: "+
		"check it with tx show, or repeat it only with tx sign --nonce %d", err, t.Hash, t.Nonce)
}

func (p payer) hasArrived(ctx context.Context, t signed) (bool, error) {
	known, err := p.node.Tx(ctx, t.Hash)
	return err == nil && (known.Stage == api.Queued || known.Stage == api.Pending || known.Stage == api.Included), err
}

// lostNonce reports whether a refusal says that another transaction has the nonce, in the words of the
// mempool or of kvledger.
func lostNonce(refusal error) bool {
	text := refusal.Error()
	return strings.HasPrefix(text, mempool.ErrUnderpriced.Error()) || strings.Contains(text, " is spent, the next is ")
}
