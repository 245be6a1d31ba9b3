package kvledger_test

import (
	"math/big"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
)

type auction struct {
	Duration time.Duration
	Grace    *time.Duration
	Tags     []string
	Limits   map[string]uint64
	Arbiter  *sign.PublicKey
	Note     *string
	Reserve  *big.Int
	Seal     []byte
}

func TestOrdinaryFieldsMakeOrdinaryFlags(t *testing.T) {
	app := kvledger.App[auction]{Name: "auction", Rules: 1, Execute: func(*kvledger.Context, auction) error { return nil }}
	action := app.Spec().Wallet.Actions[0]
	var required []string
	for _, f := range action.Fields {
		if f.Default == "" {
			required = append(required, f.Name)
		}
	}
	require.Equal(t, []string{"duration", "reserve", "seal"}, required)

	signWith := func(flag, text string) ([]byte, error) {
		args := spec.Args{}
		for _, f := range action.Fields {
			args[f.Name] = f.Default
		}
		args["duration"], args["reserve"] = "30s", "5"
		args[flag] = text
		return action.Sign(spec.Request{Key: key(0), Args: args})
	}
	arbiter := key(1).Public()
	for _, c := range []struct {
		flag, text string
		want       auction
	}{
		{"duration", "30s", auction{}},
		{"duration", "30000000000", auction{}},
		{"grace", "1h", auction{Grace: new(time.Hour)}},
		{"tags", `["a"]`, auction{Tags: []string{"a"}}},
		{"arbiter", arbiter.String(), auction{Arbiter: &arbiter}},
		{"arbiter", `"` + arbiter.String() + `"`, auction{Arbiter: &arbiter}},
		{"note", "17", auction{Note: new("17")}},
		{"note", `"null"`, auction{Note: new("null")}},
	} {
		c.want.Duration, c.want.Reserve = 30*time.Second, big.NewInt(5)
		require.Equal(t, must(app.Sign(kvledger.Envelope{Key: key(0)}, c.want)), must(signWith(c.flag, c.text)), c.text)
	}
	for _, flag := range []string{"duration", "grace"} {
		_, err := signWith(flag, "3d")
		require.EqualError(t, err, flag+`: "3d": want a duration of up to 292 years, such as 30s or 48h`)
		_, err = signWith(flag, "3600")
		require.EqualError(t, err, flag+`: "3600" has no unit, want a duration such as 30s or 48h`)
		must(signWith(flag, "3600ns"))
		must(signWith(flag, "0"))
	}
	require.Equal(t, spec.Args{"arbiter": "A"}, must(action.ReplaceAddresses(spec.Args{"arbiter": "a"}, markAddress)))
}
