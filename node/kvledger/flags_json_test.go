package kvledger_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
)

type lockedOutput struct {
	To     sign.PublicKey
	Amount uint64
	Lock   time.Duration
}

type splitPayment struct {
	Outputs  []lockedOutput
	Shares   map[sign.PublicKey]uint64
	Arbiters *[2]sign.PublicKey
	Tag      *[4]byte
	Notes    []string
	Delays   []time.Duration `default:"[5]"`
}

var splitPayments = kvledger.App[splitPayment]{Name: "split", Rules: 1, Execute: func(*kvledger.Context, splitPayment) error { return nil }}

// signSplit signs the defaults with one other flag, in whose text BOB and CAROL stand for addresses.
func signSplit(flag, text string) ([]byte, error) {
	action, args := splitPayments.Spec().Wallet.Actions[0], spec.Args{}
	for _, f := range action.Fields {
		args[f.Name] = f.Default
	}
	bob, carol := key(1).Public().String(), key(2).Public().String()
	args[flag] = strings.NewReplacer("UPPER_BOB", strings.ToUpper(bob), "BOB", bob, "CAROL", carol).Replace(text)
	return action.Sign(spec.Request{Key: key(0), Args: args})
}

func TestJSONThatWouldChangeIsNotSigned(t *testing.T) {
	for _, c := range []struct{ flag, text, want string }{
		{"shares", `{"BOB":500,"CAROL":300,"BOB":1}`, "duplicate"},
		{"shares", `{"BOB":500,"UPPER_BOB":1}`, "duplicate"},
		{"outputs", `[{"To":"BOB","Amount":500,"To":"CAROL"}]`, "duplicate"},
		{"outputs", `[{"Amount":500,"amount":1}]`, `duplicate object member name at "\"amount\":1}]"`},
		{"outputs", `[{"Amont":500}]`, `unknown field "Amont"`},
		{"outputs", `[{"Lock":86400}]`, `"86400" has no unit`},
		{"outputs", `[{"Lock":"3d"}]`, `"3d": want a duration`},
		{"arbiters", `["BOB"]`, "want a list of 2 items"},
		{"arbiters", `["BOB","CAROL","BOB"]`, "want a list of 2 items"},
		{"tag", `[1,2]`, "has 2 bytes, want 4"},
		{"notes", "[\"caf\xe9\"]", "UTF-8"},
	} {
		_, err := signSplit(c.flag, c.text)
		require.ErrorContains(t, err, c.want, c.text)
		require.ErrorContains(t, err, c.flag+": ")
	}
}

func TestShortJSONIsSigned(t *testing.T) {
	bob, carol := key(1).Public(), key(2).Public()
	for _, c := range []struct {
		flag, text string
		want       splitPayment
	}{
		{"outputs", `[{"to":"BOB","amount":5}]`, splitPayment{Outputs: []lockedOutput{{To: bob, Amount: 5}}}},
		{"outputs", `[{"Lock":3600000000000},{"Lock":"5ms"},{"Lock":0}]`, splitPayment{Outputs: []lockedOutput{{Lock: time.Hour}, {Lock: 5 * time.Millisecond}, {}}}},
		{"shares", `{"BOB":5,"CAROL":7}`, splitPayment{Shares: map[sign.PublicKey]uint64{bob: 5, carol: 7}}},
		{"arbiters", `["BOB","CAROL"]`, splitPayment{Arbiters: &[2]sign.PublicKey{bob, carol}}},
		{"arbiters", `null`, splitPayment{}},
		{"tag", `[1,2,3,4]`, splitPayment{Tag: &[4]byte{1, 2, 3, 4}}},
	} {
		c.want.Delays = []time.Duration{5}
		require.Equal(t, must(splitPayments.Sign(kvledger.Envelope{Key: key(0)}, c.want)), must(signSplit(c.flag, c.text)), c.text)
	}
}
