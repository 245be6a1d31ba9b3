package staking_test

import (
	"cmp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/bank"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/node/kvledger/staking"
)

// Keys 0 to 3 are the first validators, 4 and 5 are further voting keys, and 6 to 9 have funds.
const (
	votingKeys = 6
	owner      = 6 // of the first validators
	alice      = 7
	bob        = 8
	allKeys    = 10
)

var keys = func() (all []sign.PublicKey) {
	for i := range allKeys {
		all = append(all, kvledgertest.Key(i).Public())
	}
	return all
}()

func usualTerms() staking.Params {
	return staking.Params{Unit: 100, Seats: 4, Period: 1000, Unbonding: 2000, Slash: 1000}
}

type step = func(*kvledger.Context) error

// fixture is a chain whose transactions run any function.
type fixture struct {
	*kvledgertest.Chain[struct{}]
	staking.Params
	t     *testing.T
	app   kvledger.App[struct{}]
	next  step
	roots []byte // after each transaction and period
}

func newFixture(t *testing.T, p staking.Params, funds uint64, changes ...func(*kvledger.App[struct{}])) *fixture {
	f := &fixture{Params: p, t: t}
	f.app = kvledger.App[struct{}]{Name: "test", Rules: 1, Tables: staking.Tables(), Begin: p.Begin, Punish: p.Punish}
	f.app.Execute = func(c *kvledger.Context, _ struct{}) error { return f.next(c) }
	f.app.Init = func(c *kvledger.Context, _ kvledger.Genesis) (err error) {
		for _, key := range keys[owner:] {
			err = cmp.Or(err, bank.Mint(c, key, funds))
		}
		return cmp.Or(err, p.Init(c, firstOwner))
	}
	for _, change := range changes {
		change(&f.app)
	}
	f.Chain = kvledgertest.New(quiet{t}, f.app, kvledger.Genesis{Rules0: true}) // if a change has unset App.Rules
	return f
}

// quiet keeps expected refusals out of the log.
type quiet struct{ testing.TB }

func (quiet) Logf(string, ...any) {}

func firstOwner(sign.PublicKey) sign.PublicKey { return keys[owner] }

// do returns the refusal of a step. It keeps the changes of a refused step, since there must be none.
func (f *fixture) do(sender int, s step) (refusal error) {
	f.t.Helper()
	f.next = func(c *kvledger.Context) error {
		if refusal = s(c); refusal != nil {
			c.Emit("refused", string(refusal.(kvledger.Refusal)))
		}
		return nil
	}
	receipt, err := f.Send(kvledgertest.Key(sender), struct{}{})
	require.NoError(f.t, err)
	require.Empty(f.t, receipt.Reason)
	f.roots = append(f.roots, f.State().Root().String()...)
	return refusal
}

func (f *fixture) endPeriods(n int) {
	f.t.Helper()
	for range n {
		f.Advance(time.Duration(f.Period) * time.Second)
		f.roots = append(f.roots, f.State().Root().String()...)
	}
}

func (f *fixture) consent(validator, owner int) []byte {
	consent, err := staking.Consent(f.t.Context(), f.Genesis().Hash(), kvledgertest.Key(validator), keys[owner])
	require.NoError(f.t, err)
	return consent
}

func (f *fixture) register(sender, validator int, consent []byte, commission uint64) error {
	return f.do(sender, func(c *kvledger.Context) error { return f.Register(c, keys[validator], consent, commission) })
}

func (f *fixture) bond(sender, validator int, tokens uint64) error {
	return f.do(sender, func(c *kvledger.Context) error { return f.Bond(c, keys[validator], tokens) })
}

func (f *fixture) unbond(sender, validator int, shares uint64) error {
	return f.do(sender, func(c *kvledger.Context) error { return f.Unbond(c, keys[validator], shares) })
}

func (f *fixture) withdraw(sender, validator int) error {
	return f.do(sender, func(c *kvledger.Context) error { return f.Withdraw(c, keys[validator]) })
}

func (f *fixture) unjail(sender, validator int) error {
	return f.do(sender, func(c *kvledger.Context) error { return f.Unjail(c, keys[validator]) })
}

func (f *fixture) jail(validator int) error {
	return f.do(owner, func(c *kvledger.Context) error {
		f.Jail(c, keys[validator])
		return nil
	})
}

func (f *fixture) punish(validator int) error {
	return f.do(owner, func(c *kvledger.Context) error { return f.Punish(c, keys[validator]) })
}

func (f *fixture) validator(i int) (v staking.Validator) {
	f.View(func(c *kvledger.Context) { v, _ = staking.Validators.Get(c, keys[i]) })
	return v
}

func (f *fixture) balance(i int) (n uint64) {
	f.View(func(c *kvledger.Context) { n = bank.Balance(c, keys[i]) })
	return n
}

type weights = [votingKeys]uint64

func weightsIn(c *kvledger.Context) (w weights) {
	for i := range w {
		w[i] = c.Weight(keys[i])
	}
	return w
}

func (f *fixture) weights() (w weights) {
	f.View(func(c *kvledger.Context) { w = weightsIn(c) })
	return w
}
