package kvledger_test

import (
	"io"
	"math/big"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/store"
)

// idle returns an application whose transactions have type T and do nothing.
func idle[T any](rules uint32) kvledger.App[T] {
	return kvledger.App[T]{Name: "idle", Rules: rules, Execute: func(*kvledger.Context, T) error { return nil }}
}

func actionNames[T any](rules uint32, _ T) (names []string) {
	for _, a := range idle[T](rules).Spec().Wallet.Actions {
		names = append(names, a.Name)
	}
	return names
}

func TestOnlyExportedPointersToStructsAreActions(t *testing.T) {
	type withNumber struct {
		Pay *payment
		Tip *uint64
	}
	type withCache struct {
		Pay   *payment
		cache *payment `cbor:"-"`
	}
	type amount struct{ Amount *big.Int }
	require.Equal(t, []string{"pay", "run"}, actionNames(1, op{}))
	require.Equal(t, []string{"send"}, actionNames(1, withNumber{}))
	require.Equal(t, []string{"send"}, actionNames(1, withCache{cache: new(payment)}))
	require.Equal(t, []string{"send"}, actionNames(1, amount{}))
	require.Equal(t, []string{"amount"}, actionNames(0, amount{}), "the name is signed, so Rules 0 keep it")
}

func TestLargeIntegersNeedRules1(t *testing.T) {
	type amount struct{ Amount big.Int }
	for rules, want := range []error{0: kvledger.ErrMalformed, 1: nil} {
		ch := kvledgertest.New(t, idle[amount](uint32(rules)), kvledger.Genesis{Rules0: rules == 0})
		e := kvledger.Envelope{Genesis: ch.Genesis().Hash(), Key: key(0)}
		_, err := ch.Submit(must(idle[amount](1).Sign(e, amount{*new(big.Int).Lsh(big.NewInt(1), 70)})))
		require.ErrorIs(t, err, want)
	}
}

func TestArrayOfAnotherLengthIsNoTransaction(t *testing.T) {
	b := openBare(bank(nil), funded(1), store.NewMemory())
	for want, raw := range map[string]string{"0 items, want 7 or 9": "\x80", "2 items, want 7 or 9": "\x82\x00\x00"} {
		_, err := b.Ledger.Parse([]byte(raw))
		require.ErrorIs(t, err, kvledger.ErrMalformed)
		require.ErrorContains(t, err, want)
	}
}

func TestFaultyItemOfATupleIsNamed(t *testing.T) {
	type pair struct {
		_           struct{} `cbor:",toarray"`
		Left, Right uint64
	}
	ch := kvledgertest.New(t, idle[pair](1), kvledger.Genesis{})
	b := bare{config: config{Genesis: ch.Genesis()}}
	_, err := ch.Submit(signAs(b, struct {
		_           struct{} `cbor:",toarray"`
		Left, Right int
	}{Right: -1}))
	require.ErrorContains(t, err, "field Right: ")
	_, err = ch.Submit(signAs(b, struct {
		_                  struct{} `cbor:",toarray"`
		Left, Right, Third int
	}{}))
	require.ErrorIs(t, err, kvledger.ErrMalformed)
	require.NotContains(t, err.Error(), "panicked")
}

// argumentsOf returns the schema of the only action of T.
func argumentsOf[T any](t *testing.T) spec.Type {
	app := idle[T](1)
	schema := app.Spec().Schema(kvledgertest.New(t, app, kvledger.Genesis{}).State())
	return schema.Types[schema.Actions[0].Type]
}

func TestSchemaFollowsTheEncodingOfArguments(t *testing.T) {
	require.Equal(t, spec.Type{Kind: "bytes"}, argumentsOf[fragile](t))
	fields := argumentsOf[struct {
		Text   int `cbor:"7"`
		Number int `cbor:"8,keyasint"`
	}](t).Fields
	require.Nil(t, fields[0].IntKey)
	require.Equal(t, new(int64(8)), fields[1].IntKey)
}

func TestSaltChangesATransactionExceptUnderRules0(t *testing.T) {
	for _, c := range []struct {
		rules          uint32
		rules0, salted bool
	}{{0, true, false}, {0, false, true}, {1, false, true}} {
		app := idle[struct{}](c.rules)
		signed := func(salt uint32) string {
			request := spec.Request{Ledger: app.Genesis(kvledger.Genesis{Rules0: c.rules0}), Key: key(0), Salt: salt}
			return string(must(app.Spec().Wallet.Actions[0].Sign(request)))
		}
		require.Equal(t, c.salted, signed(0) != signed(1), c)
	}
}

func TestAddressesAreReplacedOnlyWithinTextFlags(t *testing.T) {
	args := spec.Args{"to": "a", "amount": "1"}
	require.Equal(t, args, must(bank(nil).Spec().Wallet.Actions[0].ReplaceAddresses(args, markAddress)))
}

func TestAllocationsAreReportedWithoutWarn(t *testing.T) {
	app := bank(nil)
	app.Init = func(c *kvledger.Context, g kvledger.Genesis) error {
		_, err := g.Allocations(c, 0)
		return err
	}
	var summary string
	s := spec.Setup{Genesis: nodetest.Genesis(time.Unix(1e9, 0), 1), Inform: func(line string) { summary = line }}
	unspendable := sign.PublicKey{2}
	must(app.Spec().GenesisWithData(t.Context(), s, []byte(unspendable.String()+",5"), io.Discard))
	require.Equal(t, "holders 1, total 5", summary)
}
