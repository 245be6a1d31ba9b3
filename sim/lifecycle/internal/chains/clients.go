package chains

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/mempool"
	"github.com/synodkit/synod/node/testnet/spec"
)

const (
	requestTimeout = 5 * time.Second
	txBytesMax     = 8 << 10
	openMax        = 3 // transactions of a client that are not final, except in an overload
)

// account is a key that sends transactions. It never repeats one that a node has acknowledged, unless
// the manual says that it may be gone: after the loss of that node's disk, and after an upgrade.
type account struct {
	name   string
	key    sign.PrivateKey
	client bool // it sends a steady load
	rand   *rand.Rand
	busy   bool // a task is submitting

	sent  []*transaction // by nonce
	final int            // how many of them are final
	node  *member        // which has acknowledged those that are not
	disk  int            // of that node
}

type transaction struct {
	account  *account
	nonce    uint64
	call     Call
	optional bool // the ledger may refuse it
	isVote   bool // on an upgrade

	id           chain.Hash
	release      int
	acknowledged bool
	uncertain    bool  // a node may hold it
	dropped      bool  // it was optional and is refused
	refusal      error // the last one
	height       chain.BlockNo
	decided      bool // it is a vote that has scheduled the upgrade
}

func (w *network) newAccount(key sign.PrivateKey, client bool) *account {
	name := fmt.Sprint("account ", len(w.accounts))
	return &account{name: name, key: key, client: client, rand: w.Rand(name)}
}

func (a *account) open() []*transaction { return a.sent[a.final:] }

func (a *account) add(c Call) *transaction {
	x := &transaction{account: a, nonce: uint64(len(a.sent)), call: c}
	a.sent = append(a.sent, x)
	return x
}

func (a *account) excuse() {
	for _, x := range a.open() {
		x.acknowledged = false
	}
}

func (w *network) addLoad(a *account) *transaction {
	if w.ledger.Next != nil {
		return a.add(w.ledger.Next(a.rand))
	}
	release, to := w.ledger.Releases[w.active], w.accounts[a.rand.IntN(clientCount)]
	return a.add(Call{Args: release.Load(release.Address(a.key.Public()), release.Address(to.key.Public()), uint64(len(a.sent)))})
}

// serve is the task of an account.
func (w *network) serve(ctx context.Context, a *account) error {
	for {
		if err := env.Sleep(ctx, w.slot/2+time.Duration(a.rand.Int64N(int64(w.slot)))); err != nil {
			return err
		}
		if a.client && !w.quiet && len(a.open()) < openMax && a.rand.IntN(8) == 0 {
			w.addLoad(a)
		}
		if err := w.flush(ctx, a); err != nil {
			return err
		}
	}
}

// flush submits in order what no node has acknowledged.
func (w *network) flush(ctx context.Context, a *account) error {
	if a.busy {
		return nil
	}
	a.busy = true
	defer func() { a.busy = false }()
	if m := a.node; m != nil && (m.disks != a.disk || m.lost || !m.wanted || w.isByzantine(m)) {
		a.excuse()
	}
	if slices.ContainsFunc(a.open(), func(x *transaction) bool { return x.acknowledged && x.release < w.active }) {
		w.Reach(pathSignedAgain)
		a.excuse()
	}
	if !slices.ContainsFunc(a.open(), func(x *transaction) bool { return x.acknowledged }) {
		nodes := w.membersWhere(func(m *member) bool { return m.answers() && !w.isByzantine(m) })
		if len(nodes) == 0 || len(a.open()) == 0 {
			return nil
		}
		a.node = pick(a.rand, nodes...)
		a.disk = a.node.disks
	}
	for _, x := range a.open() {
		if !x.acknowledged && a.node.answers() {
			if err := w.submit(ctx, a.node.node, x); err != nil {
				return err
			}
		}
		if !x.acknowledged {
			break
		}
	}
	return nil
}

// submit tries the releases that the chain may be running, newest first.
func (w *network) submit(ctx context.Context, n *app.Node, x *transaction) error {
	a := x.account
	for release := w.newest; release >= w.active && x.height == 0; release-- {
		raw, err := w.ledger.sign(release, x.call, spec.Request{Genesis: w.genesis.Hash(), Key: a.key, Nonce: x.nonce})
		if err != nil {
			return err
		}
		x.id, x.release = chain.HashOf(raw), release
		w.history.sent[x.id] = x
		limited, cancel := env.WithTimeout(ctx, requestTimeout)
		_, x.refusal = n.Submit(limited, raw)
		cancel()
		switch {
		case x.refusal == nil:
			x.acknowledged, x.uncertain = true, true
			return nil
		case errors.Is(x.refusal, mempool.ErrFull):
			w.Reach(pathMempoolFull)
			return nil
		case errors.As(x.refusal, new(*api.IncludedError)), !errors.As(x.refusal, new(*api.InvalidError)):
			x.uncertain = true
			return nil
		}
	}
	if x.optional && !x.uncertain && x.height == 0 && int(x.nonce) == len(a.sent)-1 {
		x.dropped, a.sent = true, a.sent[:x.nonce]
	}
	return nil
}

// notFinal says why the first of an account's transactions below a nonce is not final, or returns nil.
func (w *network) notFinal(ctx context.Context, a *account, nonce int) error {
	if a.final >= min(nonce, len(a.sent)) {
		return nil
	}
	x := a.sent[a.final]
	if !x.acknowledged || a.node.node == nil {
		return fmt.Errorf("transaction %d of %s is not final; the last answer was: %v", x.nonce, a.name, x.refusal)
	}
	s := txStatus(ctx, a.node.node, x.id)
	return fmt.Errorf("transaction %d of %s is not final; %s has acknowledged it, and now says %q %s", x.nonce, a.name, a.node.name, s.Stage, s.Reason)
}
