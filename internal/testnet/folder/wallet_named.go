package folder

import (
	"context"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/cbor"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/testnet/payment"
	"github.com/synodkit/synod/node/testnet/spec"
)

const (
	feeField   = "fee"           // of every action of kvledger
	failingMax = 5 * time.Second // is short, since the caller can repeat a payment
)

// NamedPayment is a transaction of a kvledger chain that runs once for its name.
type NamedPayment struct {
	Name         string
	Action, From string
	Args         spec.Args    // as for Draft
	Seen         func(api.Tx) // see payment.Order
}

// SendOnce takes a payment into a final block, or returns its outcome from the directory's journal.
// Unless w.Version is set, it signs for the version in force at each attempt.
func (w Wallet) SendOnce(ctx context.Context, n *api.Client, p NamedPayment) (none payment.Outcome, _ error) {
	d, err := w.forAcceptingVersion(p).Draft(p.Action, p.From, p.Args)
	if err != nil {
		return none, err
	}
	dir, err := home.MakeJournal(w.Dir)
	if err != nil {
		return none, fmt.Errorf("the journal of payments: %w", err)
	}
	journal := journalDir(dir)
	lock, err := journal.lock(ctx, p.Name)
	if err != nil {
		return none, fmt.Errorf("the lock of payment %.80q: %w", p.Name, err)
	}
	defer lock.Close()
	return payment.NewPayer(n).PayOnce(ctx, journal, p.Name, payment.Order{
		Sender: d.request.Key.Public(), Genesis: d.request.Genesis, Digest: d.digest(), RetryFor: failingMax,
		Sign: func(t payment.Target, nonce uint64, salt int64) ([]byte, error) {
			d.request.Salt = max(uint32(salt), 1)
			return w.signFor(*t.Version, d, nonce)
		},
		LockKey:    func(ctx context.Context) (io.Closer, error) { return awaitLock(ctx, d.From.File) },
		Check:      func(ctx context.Context) (error, error) { return w.CheckRecipients(ctx, n, d) },
		TakeTurn:   w.turnTaker(n, d.From),
		Seen:       p.Seen,
		KeepSigned: true,
		SpareRival: true, // Send may have reported it as accepted, and does not follow it
		StayQueued: true, // the command has a timeout, and failingMax is too short for another command's nonce
	})
}

// turnTaker returns a payment.Order.TakeTurn that shares the key's history with Send. Each then gives
// its node the same time to learn of the other's transaction at another node, and then fails.
// Send has reported its transaction as accepted, so nobody would notice that it has lost its nonce.
func (w Wallet) turnTaker(n *api.Client, k Key) func(context.Context, uint64, chain.Hash) (bool, error) {
	since := map[uint64]time.Time{} // by nonce
	return func(ctx context.Context, nonce uint64, id chain.Hash) (bool, error) {
		status, err := n.Status(ctx)
		if err != nil {
			return false, err
		}
		if since[nonce].IsZero() {
			since[nonce] = env.Now(ctx)
		}
		h := w.history(k, status.Origin.Era)
		isRival := func(s sentTransfer) bool { return !s.Named && s.holdsElsewhere(nonce, status.PeerID) }
		if rival := slices.IndexFunc(h.entries, isRival); rival >= 0 {
			if env.Since(ctx, since[nonce]) < nonceWaits*noncePause {
				return false, nil
			}
			return false, behind(h.entries[rival])
		}
		h.put(sentTransfer{Hash: id, Nonce: nonce, Node: status.PeerID, Era: status.Origin.Era, Named: true})
		return true, nil
	}
}

// forAcceptingVersion returns the wallet of the newest version that accepts a payment, or else w. The
// node has no say, because a payment's outcome must stay available after any upgrade.
func (w Wallet) forAcceptingVersion(p NamedPayment) Wallet {
	versions := slices.Sorted(maps.Keys(w.App.Earlier))
	if w.Version != nil || len(versions) == 0 {
		return w
	}
	newest := versions[len(versions)-1] + 1
	for _, version := range slices.Backward(append(versions, newest)) {
		candidate := w
		candidate.Version = &version
		if candidate.accepts(p) {
			return candidate
		}
	}
	return w
}

func (w Wallet) accepts(p NamedPayment) bool {
	action, err := w.action(p.Action)
	if err == nil {
		_, err = w.checkArgs(action, p.Args)
	}
	return err == nil
}

// signFor signs the given arguments of a draft for a chain that runs a version.
func (w Wallet) signFor(version uint32, d Draft, nonce uint64) (_ []byte, err error) {
	if w.Version == nil {
		w.Version = &version
	}
	if d.action, err = w.action(d.action.Name); err != nil {
		return nil, err
	}
	if d.request.Args, err = w.checkArgs(d.action, d.given); err != nil {
		return nil, err
	}
	raw, err := d.Sign(nonce)
	if err != nil {
		return nil, err
	}
	r := cbor.NewReader("transaction", raw)
	r.List(len(raw), 1)
	if signed := r.Uint(math.MaxUint32); signed != uint64(version) {
		return nil, fmt.Errorf("the chain runs version %d, but this command signs for version %d", version, signed)
	}
	return raw, r.Err()
}

// digest hashes what a repeat cannot change. It leaves out defaults, which an upgrade may add.
func (d Draft) digest() chain.Hash {
	sender := d.request.Key.Public()
	b := cbor.AppendText(cbor.AppendBytes(nil, sender[:]), d.action.Name)
	for _, name := range slices.Sorted(maps.Keys(d.given)) {
		if name != feeField {
			b = cbor.AppendBytes(cbor.AppendText(b, name), []byte(d.request.Args[name]))
		}
	}
	return chain.HashOf(b)
}
