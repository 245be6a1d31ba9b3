package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/testport"
	"github.com/synodkit/synod/node/kvledger"
)

type limitOrder struct {
	Buy   bool
	Price string `default:"1.5"`
	Post  *bool
}

func exchange() kvledger.App[limitOrder] {
	return kvledger.App[limitOrder]{
		Name: "exchange",
		Begin: func(c *kvledger.Context) error {
			c.Emit("matched")
			return nil
		},
		Execute: func(*kvledger.Context, limitOrder) error { return kvledger.Refusal("closed") },
	}
}

// walletUser runs the commands of a program on a network of one node.
type walletUser struct {
	*testing.T
	app  *app.App
	dir  string
	port int
}

func newWalletUser(t *testing.T) *walletUser {
	t.Parallel()
	u := &walletUser{T: t, dir: t.TempDir(), port: testport.Reserve(t, 2)}
	install(u, exchange())
	u.ok(fmt.Sprint("init --out DIR/net --nodes 1 --consensus tendermint --slot 50ms --http-port PORT --p2p-port ", u.port+1))
	return u
}

func install[T any](u *walletUser, release kvledger.App[T]) {
	var err error
	u.app, err = app.New(storedSpec(release))
	require.NoError(u, err)
}

func (u *walletUser) run(ctx context.Context, line string) (string, error) {
	args := strings.Fields(line)
	for i := range args {
		args[i] = strings.NewReplacer("DIR", u.dir, "PORT", fmt.Sprint(u.port)).Replace(args[i])
	}
	var out strings.Builder
	err := Run(ctx, u.app, args, &out, io.Discard)
	return out.String(), err
}

func (u *walletUser) ok(line string) string {
	out, err := u.run(u.Context(), line)
	require.NoError(u, err, line)
	return out
}

func (u *walletUser) fails(line, why string) string {
	out, err := u.run(u.Context(), line)
	require.ErrorContains(u, err, why, line)
	return out
}

func (u *walletUser) write(name, content string) {
	require.NoError(u, os.WriteFile(filepath.Join(u.dir, name), []byte(content), 0o600))
}

func (u *walletUser) read(name string) string {
	content, err := os.ReadFile(filepath.Join(u.dir, name))
	require.NoError(u, err)
	return string(content)
}

func (u *walletUser) shown(signed string) api.Transfer {
	raw, err := api.ParseSigned([]byte(signed))
	require.NoError(u, err)
	return u.app.Transfer(raw)
}

func (u *walletUser) startNode() {
	var node sync.WaitGroup
	u.Cleanup(node.Wait)
	node.Go(func() { _, _ = u.run(u.Context(), "node --home DIR/net/node0") })
	require.Eventually(u, func() bool {
		_, err := u.run(u.Context(), "ready --node PORT")
		return err == nil
	}, time.Minute, 20*time.Millisecond)
}

const signOffline = "tx sign --home DIR/net --nonce 0 --from alice "

func TestBooleanFlags(t *testing.T) {
	u := newWalletUser(t)
	for flags, want := range map[string]string{
		"": "false 1.5 null", "--buy": "true 1.5 null", "--buy --price 2": "true 2 null", "--buy true --price 2": "true 2 null",
		"--buy false": "false 1.5 null", "--buy=false --post": "false 1.5 true", "send --buy=1 --post null": "true 1.5 null",
		"--price --buy --post false": "false --buy false", "--buy true send": "true 1.5 null",
	} {
		x := u.shown(u.ok(signOffline + flags))
		require.Equal(t, want, x.Text("buy")+" "+x.Text("price")+" "+x.Text("post"), flags)
	}
	u.fails(signOffline+"--buy no", `"no"`)
	u.fails(signOffline+"--buy=no", `buy: "no"`)
}

func TestResultsAndHistoryUnderAnEarlyRelease(t *testing.T) {
	type inCents struct{ Price, Lots uint64 }
	u := newWalletUser(t)
	signed := u.ok(signOffline + "--buy --price 12.50")
	was := u.shown(signed)
	next := kvledger.App[inCents]{Name: "exchange", Version: 1, Execute: func(*kvledger.Context, inCents) error { return nil }}
	install(u, next)
	require.Equal(t, `{"Buy": true, "Post": null, "Price": "12.50"}`, u.shown(signed).Text("tx_args"))
	next.Previous = exchange()
	install(u, next)
	require.Equal(t, was, u.shown(signed))
	require.Equal(t, signed, u.ok(signOffline+"--buy --price 12.50 --app-version 0"))
	u.fails(signOffline+"--price 1250", "lots is missing")
	u.fails(signOffline+"--app-version 2", "lacks that version")

	u.startNode()
	const failed = "failed (refused): closed"
	var sent api.Tx
	require.NoError(t, json.Unmarshal([]byte(u.fails("tx send --home DIR/net --from alice --buy --price 12.50 --wait --json --node "+u.withoutDryRun(), failed)), &sent))
	require.Equal(t, was.Hash, sent.Hash, "it is signed for the version in force")
	for _, command := range []string{"block --node PORT", "chain --node PORT --from"} {
		line := fmt.Sprint(command, " ", sent.Block.Height)
		require.Contains(t, u.ok(line), failed)
		require.Contains(t, u.ok(line), "event matched")
		require.Contains(t, u.ok(line+" --json"), `"tx_receipt":{"failure":"refused"`)
	}
	var replay api.Signed
	require.NoError(t, json.Unmarshal([]byte(signed), &replay))
	require.Contains(t, u.post("/tx", signed), `"receipt":{"failure":"refused"`)
	batch := u.post("/txs", `{"txs": ["`+strings.Repeat(replay.Tx+`","`, 9)+replay.Tx+`"]}`)
	require.Equal(t, 8, strings.Count(batch, `"failure":"refused"`))
	require.Equal(t, 2, strings.Count(batch, `"receipt_missing":true`))
}

func TestScenarioReportsAFailedReceipt(t *testing.T) {
	u := newWalletUser(t)
	u.write("buy.yaml", "nodes: 1\nconsensus: tendermint\nsteps:\n- tx: {send: {from: alice}}")
	require.Contains(t, u.ok("scenario DIR/buy.yaml --simulate"), "failed (refused): closed")
	strict := exchange()
	strict.Rules = 1
	install(u, strict)
	u.fails("scenario DIR/buy.yaml --simulate", "failed (refused): closed")
}

func TestScenarioAndLoadSignForTheVersionInForce(t *testing.T) {
	long.SkipUnlessWide(t)
	u := newWalletUser(t)
	const play = "scenario DIR/steps.yaml --nodes 1 --consensus tendermint --slot 50ms --base-port 0 --data-dir DIR/kept"
	u.write("steps.yaml", "steps:\n- tx: {send: {from: alice}}\n- load: 20\n- expect: {transactions: 2}")
	u.ok(play)
	install(u, exchange().Next())
	u.ok(play)
}

func (u *walletUser) post(path, body string) string {
	var answer []byte
	require.NoError(u, withNode(fmt.Sprint(u.port), func(n *api.Client) error {
		res, err := n.HTTP().Post(n.URL()+path, "application/json", strings.NewReader(body))
		if err != nil {
			return err
		}
		defer res.Body.Close()
		answer, err = io.ReadAll(res.Body)
		return err
	}))
	return string(answer)
}

const aliceFile = "net/accounts/alice.key"

func TestFileOfAnInterruptedEncryptionIsNoAccount(t *testing.T) {
	u := newWalletUser(t)
	keys := u.ok("keys list --home DIR/net")
	u.write("net/accounts/.new-alice.key", u.read(aliceFile))
	require.Equal(t, keys, u.ok("keys list --home DIR/net"))
}

func TestEncryptedKeySignsOnlyWithItsPassphrase(t *testing.T) {
	long.Slow.SkipUnlessWide(t)
	u := newWalletUser(t)
	plain, signed := u.read(aliceFile), u.ok(signOffline)
	u.write("right", "correct horse \r\n")
	u.write("wrong", "correct horse")
	u.write("empty", "\n")
	u.fails("keys encrypt alice --home DIR/net --passphrase-file DIR/empty", "empty")
	u.fails("keys encrypt node0 --home DIR/net --passphrase-file DIR/right", "key of a node")
	u.fails("keys new dave --home DIR/net --passphrase-file DIR/empty", "empty")
	require.NoFileExists(t, filepath.Join(u.dir, "net/accounts/dave.key"))
	line := u.ok("keys encrypt alice --home DIR/net --passphrase-file DIR/right")
	require.NotContains(t, u.read(aliceFile), strings.TrimSpace(plain))
	require.Equal(t, "alice "+u.shown(signed).Text("from")+" encrypted\n", line)
	require.Contains(t, u.ok("keys list --home DIR/net"), line)
	require.Equal(t, line, u.ok("keys show alice --home DIR/net"))
	u.ok("keys consent alice --home DIR/net/node0")
	u.fails(signOffline+"--passphrase-file DIR/wrong", "the key of alice: wrong passphrase")
	require.Equal(t, signed, u.ok(signOffline+"--passphrase-file DIR/right"))

	successor := home.Params{Nodes: 1, Slot: time.Second, Start: time.Now(), From: home.Predecessor{Keys: filepath.Join(u.dir, "net")}}
	_, err := home.Create(filepath.Join(u.dir, "next"), successor)
	require.NoError(t, err)
	require.Equal(t, u.read(aliceFile), u.read("next/accounts/alice.key"))
	u.write("net/node0/"+home.LeaderFile, u.read(aliceFile))
	u.fails("node --home DIR/net/node0", "the key is encrypted")
}

func TestPassphraseIsChangedAndRemoved(t *testing.T) {
	long.Slow.SkipUnlessWide(t)
	u := newWalletUser(t)
	u.write("old", "one")
	u.write("new", "two")
	dave := strings.Fields(u.ok("keys new dave --home DIR/net --passphrase-file DIR/old"))[1]
	u.ok("keys encrypt dave --home DIR/net --passphrase-file DIR/old --new-passphrase-file DIR/new")
	encrypted := u.read("net/accounts/dave.key")
	for _, corrupt := range []string{strings.Replace(encrypted, dave, u.shown(u.ok(signOffline)).Text("from"), 1), encrypted[:150]} {
		u.write(aliceFile, corrupt)
		u.fails(signOffline+"--passphrase-file DIR/new", "corrupt")
	}
	require.Equal(t, "dave "+dave+"\n", u.ok("keys decrypt dave --home DIR/net --passphrase-file DIR/new"))
}
