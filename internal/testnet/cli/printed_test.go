package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/up"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
	"github.com/synodkit/synod/node/testnet/spec"
)

type motion struct {
	Amount  uint64
	Limit   uint64 `default:"2,000,000"`
	Memo    string `default:""`
	Members []sign.PublicKey
	Votes   map[sign.PublicKey]string
	Chair   *sign.PublicKey
}

func councilLedger() spec.Ledger[kvledger.State, kvledger.Tx] {
	return kvledger.App[motion]{Name: "council", Rules: 1, Execute: func(*kvledger.Context, motion) error { return nil }}.Spec()
}

// newCouncil returns the user of a program that has only hexadecimal addresses.
func newCouncil(t *testing.T) *walletUser {
	t.Parallel()
	a, err := app.New(councilLedger())
	require.NoError(t, err)
	u := &walletUser{T: t, app: a, dir: t.TempDir()}
	u.ok("init --out DIR/net --seed 1 --nodes 1")
	return u
}

func TestTextWithAnEmptyDefaultIsOptional(t *testing.T) {
	u := newCouncil(t)
	require.Equal(t, u.ok(signOffline+"--amount 1 --memo="), u.ok(signOffline+"--amount 1"))
	require.Equal(t, []string{"--amount", "NUMBER"}, placeholderFlags(u.app.Actions[0]))
	require.Equal(t, []string{"--amount", "1"}, up.ExampleFlags(u.app.Actions[0], "bob"))
}

func TestNamesOfKeysWorkWithinJSON(t *testing.T) {
	u := newCouncil(t)
	bob := u.shown(u.ok("tx sign --home DIR/net --nonce 0 --amount 1 --from bob")).Text("from")
	const flags = `--amount 1 --memo bob --members ["@"] --votes {"@":"bob"} --chair @`
	want := u.ok(signOffline + strings.ReplaceAll(flags, "@", bob))
	require.Equal(t, want, u.ok(signOffline+strings.ReplaceAll(flags, "@", "bob")))
	require.Equal(t, want, u.ok(signOffline+strings.ReplaceAll(flags, "@", strings.ToUpper(bob))))
	require.Equal(t, fmt.Sprintf(`{%q:"bob"}`, bob), u.shown(want).Text("votes"))
	u.fails(signOffline+`--amount 1 --members ["bob","bobb"]`, `members: "bobb" is neither an address nor the name of a key`)

	u.write("names.yaml", "nodes: 1\nsteps:\n  - tx: {send: {from: alice, amount: '1,000,000', members: '[\"bob\", \"node0\"]'}}\n")
	u.ok("scenario --simulate DIR/names.yaml")
}

func TestKeyWithinJSONSuitsALedgerWithItsOwnAddresses(t *testing.T) {
	u := newCouncil(t)
	line := signOffline + fmt.Sprintf("--amount 1 --members [%q]", sign.KeyFromSeed([32]byte{1}).Public().String())
	want := u.ok(line)

	l := councilLedger()
	l.Wallet.Address = func(key sign.PublicKey) string { return "own" + key.String() }
	l.Wallet.CheckAddress = func(text string) error {
		if !strings.HasPrefix(text, "own") {
			return errors.New("want the prefix own")
		}
		return nil
	}
	var err error
	u.app, err = app.New(l)
	require.NoError(t, err)
	require.Equal(t, want, u.ok(line))
}

func TestNumbersMayHaveCommas(t *testing.T) {
	u := newCouncil(t)
	const line = "tx sign --home DIR/net --from alice --nonce @ --amount @ --fee @"
	signed := u.ok(strings.ReplaceAll(line, "@", "1,000,000"))
	require.Equal(t, u.ok(strings.ReplaceAll(line, "@", "1000000")), signed)
	require.Equal(t, "2000000", u.shown(signed).Text("limit"))
	require.Equal(t, "2000000", flagOf(u.app.Actions[0].Fields[1]).DefValue)

	const ambiguous = "it is 1000 if the comma separates thousands, and 1 if it marks decimals"
	u.fails(signOffline+"--amount 1,000", ambiguous)
	_, err := u.app.CheckArgs(u.app.Actions[0].Fields, spec.Args{"amount": "1,000"}) // as from the dashboard
	require.ErrorContains(t, err, ambiguous)
	_, err = pinnedBlock(t.Context(), nil, "1,000:00")
	require.ErrorContains(t, err, ambiguous)

	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"height": %s}`, strings.TrimPrefix(r.URL.Path, "/block/"))
	}))
	defer node.Close()
	require.Contains(t, u.ok("block 1,000,000 --node "+node.URL), "block 1000000 ")
	u.fails("block 1,000 --node "+node.URL, ambiguous)
}

type (
	// wax is hexadecimal in JSON, which passes for base64.
	wax []byte
	// spelled has a text of its own, which passes for base64.
	spelled []byte
)

func (w wax) MarshalJSON() ([]byte, error) { return fmt.Appendf(nil, `"%x"`, []byte(w)), nil }

func (s spelled) MarshalText() ([]byte, error) { return s, nil }

func (s *spelled) UnmarshalText(text []byte) error {
	*s = append(spelled{}, text...)
	return nil
}

func TestTerminalShowsBytesAsTheirFlagTakesThem(t *testing.T) {
	type deed struct {
		Plain  []byte
		Seal   wax
		Maybe  *[]byte
		Fixed  [2]byte
		Word   spelled
		Digest chain.Hash
		Text   string
		List   [][]byte
	}
	const deeds kvledger.Table[struct{ ID [2]byte }, deed] = "deeds"
	raw := []byte{0xab, 0xcd}
	release := kvledger.App[deed]{
		Name: "deeds", Rules: 1, Tables: []kvledger.Queryable{deeds},
		Execute: func(*kvledger.Context, deed) error { return nil },
		Init: func(c *kvledger.Context, _ kvledger.Genesis) error {
			deeds.Set(c, struct{ ID [2]byte }{}, deed{raw, raw, &raw, [2]byte(raw), spelled("word"), chain.Hash{1}, "text", [][]byte{raw}})
			return nil
		},
	}
	l := release.Spec()
	a, err := app.New(l)
	require.NoError(t, err)
	state := kvledgertest.New(t, release, kvledger.Genesis{}).State()
	f := valueFormat{app: a, schema: l.Schema(state)}
	shown := func(query string) string {
		value, _, err := l.Query(state, query)
		require.NoError(t, err)
		return strings.Join(strings.Fields(f.answerPage("Found", query, value, 1).String()), " ")
	}
	want := fmt.Sprintf("Plain abcd Seal abcd Maybe abcd Fixed abcd Word word Digest %v Text text List [q80=]", chain.Hash{1})
	require.Contains(t, shown(`deeds/{"ID":[0,0]}`), want)
	require.Contains(t, shown("deeds"), "ID [0, 0] "+want)

	sent := api.Transfer{Fields: map[string]json.RawMessage{"action": []byte(`"send"`), "plain": []byte(`"abcd"`)}}
	require.Contains(t, strings.Fields(f.txPage(sent, api.Tx{}).String()), "abcd", "a transaction has it in hexadecimal already")
}
