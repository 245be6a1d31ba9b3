package kvledger_test

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/harness/nodetest"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
)

type (
	shareholder struct {
		Key  sign.PublicKey `json:"who"`
		Memo string
	}
	// Witness is embedded.
	Witness struct{ Signer *sign.PublicKey }
	deed    struct {
		Witness
		Shares []shareholder
		Heirs  map[sign.PublicKey][1]sign.PublicKey
		Notes  map[string]string
		Raw    ownJSON
	}
	ownJSON struct{ Key sign.PublicKey }
	grant   struct {
		Memo  string
		Agent *sign.PublicKey
		Deed  deed
	}
)

func (*ownJSON) UnmarshalJSON([]byte) error { return nil }

// markAddress replaces "a" by "A", and refuses all else.
func markAddress(text string) (string, error) {
	if text != "a" {
		return "", errors.New("no address")
	}
	return "A", nil
}

func grants() spec.Ledger[kvledger.State, kvledger.Tx] {
	app := kvledger.App[grant]{Name: "grants", Execute: func(*kvledger.Context, grant) error { return nil }}
	return app.Spec(balances, notes, kvledger.Table[shareholder, uint64]("shares"))
}

// In each text, exactly the addresses are "A".
func TestAddressesAreFoundByType(t *testing.T) {
	l := grants()
	given := strings.NewReplacer(`"A"`, `"a"`, "/A", "/a", ":A", ":a").Replace
	for _, c := range [][2]string{
		{"memo", `a`}, {"memo", `"a"`}, {"agent", ` "A" `}, {"agent", `null`}, {"deed", `{"Signer": "a"`},
		{"deed", `{"signer": "A", "SHARES": [{"Memo": "a", "who": "A"}, {"Key": "a", "who" : "A"}]}`},
		{"deed", `{"Heirs": {"A": ["A"]}, "Notes": {"a": "a"}, "Raw": {"Key": "a"}}`},
		{"deed", `{"Other": [1e999, {"who": "a"}], "Shares": {"who": "a"}, "Heirs": ["a"], "Signer": ["a"]}`},
	} {
		args := spec.Args{c[0]: given(c[1])}
		require.Equal(t, spec.Args{c[0]: c[1]}, must(l.Wallet.Actions[0].ReplaceAddresses(args, markAddress)))
		require.Equal(t, given(c[1]), args[c[0]])
	}
	_, err := l.Wallet.Actions[0].ReplaceAddresses(spec.Args{"deed": `{"Heirs": {"a": ["b"]}}`}, markAddress)
	require.EqualError(t, err, "deed: no address")

	for _, query := range []string{
		"balances", "balances/A", "balances@back:A", "balances@hex@/00", "notes/b", "other/b", "@version", `shares@prefix1/{"who":"A","Memo":"a"}`,
	} {
		require.Equal(t, query, must(l.ReplaceQueryAddresses(given(query), markAddress)))
	}
	_, err = l.ReplaceQueryAddresses("balances/b", markAddress)
	require.EqualError(t, err, "the key of table balances: no address")
}

// reportOf returns what a command prints of a file.
func reportOf(t *testing.T, app kvledger.App[op], file string) (lines []string) {
	add := func(line string) { lines = append(lines, line) }
	s := spec.Setup{Genesis: nodetest.Genesis(time.Unix(1e9, 0), 1), Inform: add, Warn: add}
	file = strings.ReplaceAll(file, "VALIDATOR", sign.PublicKey(s.Genesis.Keys[0]).String())
	must(app.Spec().GenesisWithData(t.Context(), s, []byte(file), io.Discard))
	return lines
}

func TestAllocationsAreReported(t *testing.T) {
	app := bank(nil)
	alice, bob := key(0).Public(), key(1).Public()
	require.Empty(t, reportOf(t, app, fmt.Sprintf("%v,1", alice)), "its Init does not read the file as balances")
	app.Init = func(c *kvledger.Context, g kvledger.Genesis) error {
		_, err := g.Allocations(c, 0)
		return err
	}
	for file, want := range map[string]string{
		fmt.Sprintf("%v,%d\n%v,2", alice, uint64(math.MaxUint64), bob):                                    "holders 2, total 18446744073709551617",
		fmt.Sprintf("Title\naddress,amount,lockup_date,\"a\x1bb\"\n%v,5,,", alice):                        `holders 1, total 5, ignored columns "lockup_date", "a\x1bb"`,
		fmt.Sprintf(`[{"to": "%v", "amount": 1, "x": 1}, {"to": "%v", "amount": 2, "x": 1}]`, alice, bob): `holders 2, total 3, ignored columns "x"`,
	} {
		require.Equal(t, []string{want}, reportOf(t, app, file))
	}

	var fields strings.Builder
	for i := range 100 {
		fmt.Fprintf(&fields, `"%d": 1, `, i)
	}
	require.Regexp(t, `"19", and more$`, reportOf(t, app, fmt.Sprintf(`[{%s"to": "%v", "amount": 1}]`, &fields, alice))[0])

	lines := reportOf(t, app, fmt.Sprintf(`{"%v": 1, "owners": {"VALIDATOR": "%v"}}`, alice, sign.PublicKey{2}))
	require.Len(t, lines, 2)
	require.Contains(t, lines[1], "1 of the 1 owners of validators, such as 0200")

	for _, holders := range []int{100, 4500} { // the second list does not fit into a genesis
		var file strings.Builder
		for i := range holders {
			fmt.Fprintf(&file, "0x%x,1\n", sha256.Sum256(fmt.Append(nil, i)))
		}
		lines := reportOf(t, app, file.String())
		require.Len(t, lines, 2)
		var wrong, all int
		must(fmt.Sscanf(lines[1], "nobody can spend from %d of the %d holders", &wrong, &all))
		require.Equal(t, holders, all)
		require.InEpsilon(t, holders/2, wrong, 0.25)
	}
}
