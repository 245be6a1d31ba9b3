package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/chainsel"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/testnet/passphrase"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/stm"
)

// txStep sends one of the ledger's transactions, such as a change of stake, and waits for its block.
type txStep struct {
	app    *app.App
	action spec.Action
	from   string
	args   spec.Args // an address may still be the name of a key
}

// tx reads a step such as "tx: {bond: {from: node4, amount: 500}}".
func (s *Script) tx(v Value) (action, error) {
	t := txStep{app: s.target.App, args: spec.Args{}}
	var names []string
	for _, a := range t.app.Actions {
		names = append(names, a.Name)
	}
	chosen, err := v.entries(names...)
	if len(chosen) != 1 {
		return nil, cmp.Or(err, v.Errorf("want one of %s", strings.Join(names, ", ")))
	}
	t.action, _ = t.app.Action(chosen[0].Field)
	names = []string{"from"}
	for _, f := range t.action.Fields {
		names = append(names, f.Name)
	}
	fields, err := chosen[0].entries(names...)
	if err != nil {
		return nil, err
	}
	for _, f := range fields {
		if len(f.node.Content) > 0 {
			return nil, f.Errorf("want one value")
		}
		t.args[f.Field] = f.Text()
	}
	if t.from = t.args["from"]; t.from == "" {
		return nil, chosen[0].Errorf("from is missing")
	}
	delete(t.args, "from")
	if _, err := t.resolve(func(string) sign.PrivateKey { return sign.KeyFromSeed([32]byte{1}) }); err != nil { // there are no keys yet
		return nil, chosen[0].Errorf("%v", err)
	}
	return t.run, nil
}

// resolve returns the checked arguments, with addresses in place of the names of keys.
func (t txStep) resolve(keyOf func(name string) sign.PrivateKey) (spec.Args, error) {
	args := maps.Clone(t.args)
	for _, f := range t.action.Fields {
		if key := keyOf(args[f.Name]); f.Kind == spec.Address && args[f.Name] != "" && !key.IsZero() {
			args[f.Name] = t.app.Address(key.Public())
		}
	}
	return t.app.CheckActionWithNames(t.action, args, func(text string) (string, error) {
		key := keyOf(text)
		if key.IsZero() || home.CheckName(text) != nil { // a mistyped address should fail before the run
			return text, nil
		}
		return t.app.Address(key.Public()), nil
	})
}

// key returns the key of an account or a node, or zero.
func (n Network) key(name string) sign.PrivateKey {
	for _, a := range n.Home.Accounts {
		if a.Name == name {
			return a.Key
		}
	}
	for i, keys := range n.Home.Nodes {
		if home.NodeName(i) == name {
			return keys.Leader
		}
	}
	return sign.PrivateKey{}
}

// foremost returns the running node with the longest chain, or nil.
func (n Network) foremost(tx *stm.Tx) (best Handle) {
	for i := range n.Len() {
		if h := n.Handle(tx, i); h != nil && (best == nil || h.Status(tx).Height > best.Status(tx).Height) {
			best = h
		}
	}
	return best
}

func (t txStep) run(ctx context.Context, n Network) error {
	h, err := stm.Query(ctx, n.foremost)
	if h == nil {
		return cmp.Or(err, errors.New("no node is running"))
	}
	ledger, err := h.Ledger(ctx)
	if err != nil {
		return err
	}
	t.action = t.app.InForce(t.action, ledger)
	id, err := t.submit(ctx, n, h)
	if err != nil {
		return err
	}
	var receipt *api.Result
	included, err := poll(ctx, n.Patience, func() (found bool, err error) {
		receipt, found, err = outcomeOf(ctx, h, id)
		return found, err
	})
	switch {
	case err != nil:
		return err
	case !included:
		return fmt.Errorf("%s was in no block within %v", t.action.Name, n.Patience)
	case receipt == nil || receipt.Failure == "":
		return nil
	}
	failure := fmt.Errorf("%s is in a block, but %v", t.action.Name, receipt)
	if ledger.Schema == nil || ledger.Rules == 0 { // the manual says that such a scenario goes on
		return n.Done(ctx, "tx", failure.Error())
	}
	return failure
}

// outcomeOf reports whether a transaction is in a block, with its receipt if the node has one.
func outcomeOf(ctx context.Context, h Handle, id chain.Hash) (_ *api.Result, included bool, _ error) {
	status, err := h.Tx(ctx, id)
	if status.Stage == api.Refused {
		return nil, false, fmt.Errorf("refused: %s", status.Reason)
	}
	if reader, ok := h.(api.ResultReader); ok && status.Block != nil {
		status.Receipt, err = reader.Result(ctx, status)
	}
	if errors.Is(err, chainsel.ErrNotFound) { // a rollback has taken the block
		return nil, false, nil
	}
	return status.Receipt, status.Stage == api.Included, err
}

func (t txStep) submit(ctx context.Context, n Network, h Handle) (id chain.Hash, err error) {
	r := spec.Request{Genesis: n.Home.Genesis.Hash(), Key: n.key(t.from)}
	if r.Key.IsZero() {
		return id, fmt.Errorf("from is %.40q: want the name of an account or a node", t.from)
	}
	if home.IsEncrypted(r.Key) {
		if r.Key, err = passphrase.FromEnvironment(t.app.KeyCipher, r.Key); err != nil {
			return id, fmt.Errorf("the key of %s: %w", t.from, err)
		}
	}
	if r.Key.Signer() != nil {
		return id, fmt.Errorf("from is %s, whose key is held by a signer that signs no transactions", t.from)
	}
	if r.Args, err = t.resolve(n.key); err != nil {
		return id, err
	}
	account, err := h.Account(ctx, t.app.Address(r.Key.Public()))
	if err != nil {
		return id, err
	}
	r.Nonce = account.Next
	raw, err := t.action.Sign(r)
	if err != nil {
		return id, err
	}
	return h.Submit(ctx, raw)
}
