package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/testport"
	"github.com/synodkit/synod/node/kvledger"
)

type donation struct {
	To     sign.PublicKey
	Others []sign.PublicKey `default:"[]"`
	Memo   string           `default:"none"`
}

// donor has a program that takes both forms of an address, and knows those of the account bob.
type donor struct {
	*walletUser
	hex, checksummed string
}

// DonorMark makes a process of this test binary the donor's program.
const DonorMark = "SYNOD_TEST_DONOR"

func DonorApp() *app.App {
	const gifts kvledger.Table[sign.PublicKey, uint64] = "gifts"
	l := kvledger.App[donation]{
		Name: "gifts", Rules: 1, Tables: []kvledger.Queryable{gifts},
		Init: func(c *kvledger.Context, g kvledger.Genesis) error {
			_, err := g.Allocations(c, 0)
			return err
		},
		Balance: func(c *kvledger.Context, account sign.PublicKey) uint64 {
			n, _ := gifts.Get(c, account)
			return n
		},
		Execute: func(c *kvledger.Context, x donation) error {
			for _, to := range append(x.Others, x.To) {
				n, _ := gifts.Get(c, to)
				gifts.Set(c, to, n+1)
			}
			return nil
		},
	}.Spec()
	a, err := app.New(l)
	if err != nil {
		panic(err)
	}
	return a
}

func newDonor(t *testing.T) donor {
	t.Parallel()
	u := &walletUser{T: t, app: DonorApp(), dir: t.TempDir(), port: testport.Reserve(t, 2)}
	u.ok(fmt.Sprint("init --out DIR/net --seed 1 --nodes 1 --consensus tendermint --slot 50ms --http-port PORT --p2p-port ", u.port+1))
	var keys map[string]string
	require.NoError(t, json.Unmarshal([]byte(u.ok("keys show bob --json --home DIR/net")), &keys))
	return donor{u, keys["address"], keys["checksum_address"]}
}

// mistyped returns the address with a wrong character at each place in turn, and with one in upper case.
func (u donor) mistyped() []string {
	all := []string{"S" + u.checksummed[1:]}
	for i, c := range u.checksummed {
		other := "q"
		if c == 'q' {
			other = "p"
		}
		all = append(all, u.checksummed[:i]+other+u.checksummed[i+1:])
	}
	return all
}

// stderr returns the standard error of a command that must succeed.
func (u donor) stderr(line string) string {
	var text strings.Builder
	args := strings.Fields(line)
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "DIR", u.dir)
	}
	require.NoError(u, Run(u.Context(), u.app, args, io.Discard, &text), line)
	return text.String()
}

func TestBothFormsOfAnAddressSignAlike(t *testing.T) {
	u := newDonor(t)
	for _, line := range []string{
		`tx sign --home DIR/net --nonce 0 --from @ --to @ --others ["@"]`, "keys show @ --home DIR/net", "keys show @ --home DIR/absent",
		"keys consent @ --home DIR/net/node0",
	} {
		want := u.ok(strings.ReplaceAll(line, "@", u.hex))
		require.NotContains(t, want, u.checksummed)
		require.Equal(t, want, u.ok(strings.ReplaceAll(line, "@", u.checksummed)))
		require.Equal(t, want, u.ok(strings.ReplaceAll(line, "@", strings.ToUpper(u.checksummed))))
	}
	require.Equal(t, u.checksummed, u.shown(u.ok(signOffline+"--to bob --memo "+u.checksummed)).Text("memo"))

	for i, wrong := range u.mistyped() {
		why := "fails its checksum"
		if i <= len("synod1") {
			why = "address"
		}
		u.fails(signOffline+"--to "+wrong, why)
		u.fails(signOffline+fmt.Sprintf("--to bob --others [%q]", wrong), why)
	}
	u.fails("keys show --home DIR/net "+u.mistyped()[20], "fails its checksum")
}

func TestNodeTakesBothFormsOfAnAddress(t *testing.T) {
	u := newDonor(t)
	u.startNode()
	for _, form := range []string{u.checksummed, u.hex} { // one payment
		u.ok(fmt.Sprintf("tx send --home DIR/net --node PORT --payment-id a --from alice --to %s --others [%[1]q]", form))
	}
	require.Equal(t, "2\n", u.ok("query --node PORT gifts/"+u.checksummed))
	require.Contains(t, u.ok("light --home DIR/net --node PORT --query gifts/"+u.checksummed), " is 2")
	require.Contains(t, u.ok("light --home DIR/net --node PORT "+u.checksummed), u.hex)
	wrong := u.mistyped()[20]
	u.fails("query --node PORT gifts/"+wrong, "fails its checksum")

	require.NoError(t, withNode(fmt.Sprint(u.port), func(n *api.Client) error {
		account, err := n.Account(t.Context(), u.checksummed)
		require.NoError(t, err)
		require.Equal(t, u.hex, account.Address)
		_, err = n.Account(t.Context(), wrong)
		require.ErrorContains(t, err, "fails its checksum")
		_, err = api.Get[api.Proof](t.Context(), n, "/proof/"+u.checksummed)
		require.NoError(t, err)
		l, err := api.Get[api.Ledger](t.Context(), n, "/ledger")
		require.True(t, l.ChecksumAddresses)
		return err
	}))
}

func TestScenarioTakesBothFormsOfAnAddress(t *testing.T) {
	u := newDonor(t)
	const scenario = "nodes: 1\nsteps:\n  - tx: {send: {from: alice, to: %s, others: '[%q]'}}\n"
	u.write("good.yaml", fmt.Sprintf(scenario, u.checksummed, u.checksummed))
	u.ok("scenario --simulate DIR/good.yaml")
	u.write("bad.yaml", fmt.Sprintf(scenario, u.hex, u.mistyped()[20]))
	u.fails("scenario --simulate DIR/bad.yaml", "fails its checksum")
}

func TestGenesisHoldsAddressesInHexadecimal(t *testing.T) {
	u := newDonor(t)
	const file = "holder,amount,note\n%s,7,synod1\n"
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(fmt.Sprintf(file, u.checksummed))
	require.NoError(t, err)
	for i, content := range []string{fmt.Sprintf(file, u.hex), fmt.Sprintf(file, u.checksummed), wide} {
		u.write("holders.csv", content)
		printed := u.stderr(fmt.Sprint("init --nodes 1 --genesis-data DIR/holders.csv --out DIR/", i))
		require.Equal(t, u.dir+`/holders.csv: holders 1, total 7, ignored columns "note"`+"\n", printed)
		g, err := home.ReadGenesis(fmt.Sprint(u.dir, "/", i))
		require.NoError(t, err)
		require.Contains(t, string(g.Ledger), fmt.Sprintf(file, u.hex))
	}
	u.write("holders.csv", strings.TrimPrefix(wide, "\xff\xfe"))
	u.fails("init --nodes 1 --genesis-data DIR/holders.csv --out DIR/wrong", "UTF-16 without a byte order mark")
	for _, wrong := range u.mistyped()[:10] {
		u.write("holders.csv", fmt.Sprintf(file, wrong))
		u.fails("init --nodes 1 --genesis-data DIR/holders.csv --out DIR/wrong", "line 2: ")
	}
}

func TestGenesisKeepsTheBytesAroundAnAddress(t *testing.T) {
	u := newDonor(t)
	for _, file := range []string{"\ufeffholder,amount\r\n%s,7\r\n", "\x00\r\xff%s\r\n"} {
		got, err := u.app.HexAddressesIn(fmt.Appendf(nil, file, u.checksummed))
		require.NoError(t, err)
		require.Equal(t, fmt.Sprintf(strings.TrimPrefix(file, "\ufeff"), u.hex), string(got))
	}
	binary := []byte("\xff\xfe\x00\xd8\x01")
	got, err := u.app.HexAddressesIn(binary)
	require.NoError(t, err)
	require.Equal(t, binary, got, "it only begins like UTF-16")
}
