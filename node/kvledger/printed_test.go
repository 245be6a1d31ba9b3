package kvledger_test

import (
	"math/big"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/node/testnet/spec"
)

// commaCount has a text of its own, in which commas have a meaning.
type commaCount int

func (n commaCount) MarshalText() ([]byte, error) { return []byte(strings.Repeat(",", int(n))), nil }

func (n *commaCount) UnmarshalText(text []byte) error {
	*n = commaCount(strings.Count(string(text), ","))
	return nil
}

// flagSigner returns a function that signs the only action of T, with one text for its field V.
func flagSigner[T any]() func(text string) ([]byte, error) {
	action := idle[struct{ V T }](1).Spec().Wallet.Actions[0]
	return func(text string) ([]byte, error) {
		return action.Sign(spec.Request{Key: key(0), Args: spec.Args{"v": text}})
	}
}

func requireFlagValue[T any](t *testing.T, text string, want T) {
	t.Helper()
	got, err := flagSigner[T]()(text)
	require.NoError(t, err, text)
	require.Equal(t, must(idle[struct{ V T }](1).Sign(kvledger.Envelope{Key: key(0)}, struct{ V T }{want})), got, text)
}

func TestFlagTakesTheFormOfATerminal(t *testing.T) {
	requireFlagValue(t, "-1,000,000", int64(-1e6))
	requireFlagValue(t, "1,000,000", new(uint64(1e6)))
	requireFlagValue(t, "1,000,000", *big.NewInt(1e6))
	requireFlagValue(t, "18,446,744,073,709,551,616", new(big.Int).Lsh(big.NewInt(1), 64))
	requireFlagValue(t, "2030-01-31 12:00:05 UTC", time.Date(2030, 1, 31, 12, 0, 5, 0, time.UTC))
	requireFlagValue(t, "[1, 255]", [2]byte{1, 255})

	// These had a meaning before.
	requireFlagValue(t, "1,000", "1,000")
	requireFlagValue(t, "1,000,000", new("1,000,000"))
	requireFlagValue(t, "1,000", commaCount(1))
	requireFlagValue(t, "[1,234,567]", []int64{1, 234, 567})

	for cause, c := range map[string]struct {
		sign func(string) ([]byte, error)
		text string
	}{
		"v: 1,000 is ambiguous":     {flagSigner[int64](), "1,000"},
		"v: 25,000 is ambiguous":    {flagSigner[*uint64](), "25,000"},
		`"1,00,000": want a whole`:  {flagSigner[int64](), "1,00,000"},
		"has 1 bytes, want 2":       {flagSigner[[2]byte](), "[1]"},
		`"[1, 256]": want pairs of`: {flagSigner[[2]byte](), "[1, 256]"},
	} {
		_, err := c.sign(c.text)
		require.ErrorContains(t, err, cause)
	}
}

func TestKeyOfAQueryMayHaveCommas(t *testing.T) {
	app := corrected(bank(nil), squares)
	app.Init = func(c *kvledger.Context, _ kvledger.Genesis) error {
		squares.Set(c, 1e6, 7)
		return nil
	}
	state := kvledgertest.New(t, app, kvledger.Genesis{}).State()
	value, _, err := app.Spec().Query(state, "squares/1,000,000")
	require.NoError(t, err)
	require.Equal(t, "7", value)
	_, _, err = app.Spec().Query(state, "squares/1,000")
	require.ErrorContains(t, err, "is ambiguous")
}

func TestEmptyDefaultMakesOnlyATextOptional(t *testing.T) {
	var required []string
	for _, f := range idle[struct {
		Name   string
		Memo   string         `default:""`
		Seal   []byte         `default:""`
		Host   net.IP         `default:""`
		Digest [4]byte        `default:""`
		Amount uint64         `default:""`
		To     sign.PublicKey `default:""`
		Until  time.Time      `default:""`
	}](1).Spec().Wallet.Actions[0].Fields {
		if f.Required() {
			required = append(required, f.Name)
		}
	}
	require.Equal(t, []string{"name", "digest", "amount", "to", "until"}, required)
}
