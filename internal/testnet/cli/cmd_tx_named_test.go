package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/testnet/payment"
	"github.com/synodkit/synod/internal/testport"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
)

// interrupt ends a command at its first submission, which may reach the node.
func (u payingUser) interrupt(line string, delivered bool) {
	ctx, cancel := context.WithCancel(u.Context())
	defer cancel()
	_, err := u.run(ctx, line+" --node "+u.proxy("/tx", func(w http.ResponseWriter, r *http.Request) {
		if delivered {
			u.deliver(r)
		}
		cancel()
		w.WriteHeader(http.StatusBadGateway)
	}))
	require.ErrorContains(u, err, "repeat the command with the same --payment-id")
}

func TestNameStandsForOnePayment(t *testing.T) {
	u := newSaltingUser(t)
	const pay = payBob + "PORT --json --payment-id ../a"
	var outputs [3]string
	var commands sync.WaitGroup
	for i := range outputs {
		commands.Go(func() {
			var err error
			outputs[i], err = u.run(t.Context(), fmt.Sprint(pay, " --fee ", 10+i))
			assert.NoError(t, err)
		})
	}
	commands.Wait()
	require.Equal(t, [3]string{outputs[0], outputs[0], outputs[0]}, outputs)
	require.Regexp(t, `"amount":5,.*"final":true,.*"nonce":0,`, outputs[0])
	require.Equal(t, outputs[0], u.ok(pay+" --node "+closedPort(t)))
	for _, other := range []string{" --amount 6", " --to carol", " --from bob"} {
		u.fails(pay+other, "belongs to a payment with another")
	}
	u.fails(pay+" --payment-id=", "is empty")
	u.fails(pay+" --again", "another name")
	u.hasPaid(1)
	u.ok(pay + "2")
	u.hasPaid(2)
}

func TestNamedPaymentKeepsItsFailure(t *testing.T) {
	u := newWalletUser(t)
	u.startNode()
	const pay = "tx send --home DIR/net --from alice --payment-id a --node "
	require.Equal(t, u.fails(pay+u.withoutDryRun(), "in a block, but failed"), u.fails(pay+"PORT", "in a block, but failed"))
	payingUser{walletUser: u}.hasPaid(1)
}

func TestNamedPaymentNeedsItsJournal(t *testing.T) {
	u := newSaltingUser(t)
	u.write("net/"+home.JournalFolder, "no folder")
	u.fails(payBob+"PORT --payment-id a", "the journal of payments")
	u.hasPaid(0)
}

// newStalledUser pays at a node without a quorum, where every transaction stays pending.
func newStalledUser(t *testing.T, a *app.App) payingUser {
	t.Parallel()
	u := &walletUser{T: t, app: a, dir: t.TempDir(), port: testport.Reserve(t, 4)}
	u.ok(fmt.Sprint("init --out DIR/net --nodes 2 --consensus tendermint --http-port PORT --p2p-port ", u.port+2))
	var node sync.WaitGroup
	t.Cleanup(node.Wait)
	node.Go(func() { _, _ = u.run(t.Context(), "node --home DIR/net/node0") })
	require.Eventually(t, func() bool {
		_, err := u.run(t.Context(), "keys show alice --home DIR/net --node PORT")
		return err == nil
	}, time.Minute, 20*time.Millisecond)
	return payingUser{u, api.Proxy(func(context.Context) string { return testport.Address(u.port) })}
}

func TestNamedPaymentNeitherBlocksNorReplacesAnother(t *testing.T) {
	long.SkipUnlessWide(t)
	u := newStalledUser(t, paymentLedger(t, 1))
	u.interrupt(payBob+"PORT --payment-id lost", false)
	rival := strings.Fields(u.ok(payBob + "PORT --amount 6"))[0]

	waiting := make(chan struct{}, 1)
	watched := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/status" || strings.HasPrefix(r.URL.Path, "/tx/") {
			select {
			case waiting <- struct{}{}:
			default:
			}
		}
		u.node.ServeHTTP(w, r)
	}))
	defer watched.Close()
	var command sync.WaitGroup
	defer command.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	command.Go(func() {
		_, err := u.run(ctx, payBob+watched.URL+" --payment-id lost --fee 100")
		assert.ErrorIs(t, err, payment.ErrPending)
	})
	for range 5 {
		<-waiting
	}
	u.ok(payBob + "PORT --amount 7")
	cancel()
	assert.Contains(t, u.ok("tx show --node PORT "+rival), " pending")
	u.fails(payBob+"PORT --payment-id late --timeout 1ms", "deadline")
}

// The command without a name has succeeded, so nobody would learn that its payment is lost.
func TestNamedPaymentTakesNoNonceThatWentToAnotherNode(t *testing.T) {
	u := &walletUser{T: t, app: paymentLedger(t, 1), dir: t.TempDir()}
	u.ok("init --out DIR/net --nodes 1")
	w := folder.OpenWallet(u.app, filepath.Join(u.dir, "net"))
	g, err := home.ReadGenesis(w.Dir)
	require.NoError(t, err)
	args := spec.Args{"to": "bob", "amount": "5"}
	d, err := w.Draft("send", "alice", args)
	require.NoError(t, err)
	synctest.Test(t, func(t *testing.T) {
		node := &forgetfulNode{genesis: g.Hash()}
		n, err := api.NewClient("http://127.0.0.1:1")
		require.NoError(t, err)
		n.HTTP().Transport = directHandler(func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/ledger":
				fmt.Fprintf(w, `{"genesis": %q, "version": 0, "rules": 1}`, g.Hash())
			case "/simulate":
				fmt.Fprint(w, `{}`)
			default:
				node.serve(w, r)
			}
		})
		require.NoError(t, w.Send(t.Context(), n, folder.UnnamedPayment{Draft: d, Report: func([]byte, bool) error { return nil }}))

		node.peer, node.taken = "another", nil
		ctx, cancel := env.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err = w.SendOnce(ctx, n, folder.NamedPayment{Name: "a", Action: "send", From: "alice", Args: args})
		require.Empty(t, node.taken)
		require.ErrorIs(t, err, folder.ErrNodeBehind)
		require.NotErrorIs(t, err, payment.ErrPending)
	})
}

// The error also says that nothing was sent, after which a user might pay under another name.
func TestPendingPaymentAtANodeThatIsBehindKeepsItsName(t *testing.T) {
	o := sendOptions{nameFlag: paymentFlag, againFlag: "again"}
	err := o.advise(fmt.Errorf("%w: %w", payment.ErrPending, folder.ErrNodeBehind))
	require.ErrorContains(t, err, "with --again; repeat the command with the same --payment-id")
}

func TestUnnamedPaymentDoesNotMergeWithANamedOne(t *testing.T) {
	long.SkipUnlessWide(t)
	u := newPayingUser(t, paymentLedger(t, 0), "50ms")
	u.interrupt(payBob+"PORT --payment-id a", false)
	u.fails(payBob+"PORT", "an equal payment with a name")
	u.ok(payBob + "PORT --payment-id a")
	u.ok(payBob + "PORT")
	u.hasPaid(2)
}

func TestNamedPaymentSuitsEachVersion(t *testing.T) {
	long.SkipUnlessWide(t)
	type withMemo struct {
		To     string
		Amount uint64
		Memo   string
	}
	u := newSaltingUser(t)
	u.interrupt(payBob+"PORT --payment-id a", false)
	next := kvledger.App[withMemo]{Name: "pay", Rules: 1, Version: 1, Execute: func(*kvledger.Context, withMemo) error { return nil }}
	later := &walletUser{T: t, dir: u.dir, port: u.port}
	install(later, next)
	later.fails(payBob+"PORT --memo m --payment-id b", "the chain runs version 0, but this command signs for version 1")
	next.Previous = payments(1)
	install(later, next)
	later.fails(payBob+"PORT --memo m --payment-id b", `unknown field "memo"`)
	later.ok(payBob + "PORT --payment-id a")
	u.ok(payBob + "PORT --payment-id a")
	u.hasPaid(1)
	require.Equal(t, payment.WrongVersion, kvledger.ErrVersion.Error())
}

func TestActionsFieldWinsOverThePaymentFlag(t *testing.T) {
	long.SkipUnlessWide(t)
	type invoice struct {
		Reference string `flag:"payment-id"`
	}
	u := &walletUser{T: t, app: cointest.App()}
	require.NotContains(t, u.ok("tx send --help"), paymentFlag)
	install(u, kvledger.App[invoice]{Name: "bills", Rules: 1, Execute: func(*kvledger.Context, invoice) error { return nil }})
	payer := newPayingUser(t, u.app, "50ms")
	const pay = "tx send --home DIR/net --node PORT --from alice --payment-id 17"
	for range 2 {
		require.Contains(t, payer.ok(pay), "payment-id 17")
		payer.ok(pay + " --synod-payment-id a")
	}
	payer.hasPaid(3)
}

// A reset returns to the exported state, which holds the effects of the earlier network's payments.
func TestResetForgetsOnlyTheNamesOfItsOwnChain(t *testing.T) {
	long.SkipUnlessWide(t)
	t.Parallel()
	u := &walletUser{T: t, dir: t.TempDir(), port: testport.Reserve(t, 2)}
	install(u, gifts(1))
	network := fmt.Sprint(" --nodes 1 --consensus tendermint --slot 50ms --http-port PORT --p2p-port ", u.port+1)
	const pay = "tx send --node PORT --from alice --to bob --amount 5 --home DIR/"
	u.ok("init --out DIR/old" + network)
	u.withNode("old", func() {
		u.ok(pay + "old --payment-id inherited")
		u.ok(pay + "old --payment-id later --from carol --to alice") // so the export has the first
	})
	u.ok("store export --home DIR/old/node0 --out DIR/state")
	u.ok("init --out DIR/net --state DIR/state --keys-from DIR/old" + network)
	for range 2 {
		u.withNode("net", func() {
			u.fails(pay+"net --payment-id inherited", "belongs to a payment with another")
			u.ok(pay + "net --payment-id own")
			require.Contains(t, u.ok("keys show bob --home DIR/net --node PORT"), "balance 10")
		})
		u.ok("reset --home DIR/net --yes")
	}
}

// withNode runs the first node of a network until f returns.
func (u *walletUser) withNode(network string, f func()) {
	var node sync.WaitGroup
	defer node.Wait()
	ctx, cancel := context.WithCancel(u.Context())
	defer cancel()
	node.Go(func() { _, _ = u.run(ctx, "node --home DIR/"+network+"/node0") })
	require.Eventually(u, func() bool {
		_, err := u.run(ctx, "ready --node PORT")
		return err == nil
	}, time.Minute, 20*time.Millisecond)
	f()
}

func TestErrorsWithoutANameGiveTrueAdvice(t *testing.T) {
	u := newSaltingUser(t)
	answer := func(status int) string {
		return u.proxy("/tx", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
	}
	u.fails(payBob+answer(http.StatusBadGateway), "a name with --payment-id")
	_, err := u.run(t.Context(), payBob+answer(http.StatusBadRequest)+" --amount 6")
	require.ErrorContains(t, err, "a corrected one")
	require.NotContains(t, err.Error(), "same command")
}

func TestDashboardPaysOnceForAnID(t *testing.T) {
	t.Parallel()
	u := &walletUser{T: t, dir: t.TempDir()}
	install(u, gifts(1))
	out := newOutput()
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { // with this depth, no block becomes final
		_ = Run(t.Context(), u.app, strings.Fields("up --nodes 2 --consensus leaderschedule --slot 200ms --base-port 0"), out, os.Stderr)
	})
	_, err := out.await(t.Context(), `keys show \w{64} --node`)
	require.NoError(t, err)
	_, rest, _ := strings.Cut(out.text.Load(t.Context()), "\ndashboard ")
	page, err := api.NewClient(strings.Fields(rest)[0])
	require.NoError(t, err)
	defer page.Close()
	type account struct{ Name, Address string }
	network, err := api.Get[struct{ Accounts, Payees []account }](t.Context(), page, "/api/network")
	require.NoError(t, err)
	require.Equal(t, "node1", network.Payees[1].Name)
	for _, id := range []string{"a", "a", "b", "a"} {
		order := fmt.Sprintf(`{"from": "alice", "id": %q, "args": {"to": "node1", "amount": "5"}}`, id)
		res, err := page.HTTP().Post(page.URL()+"/api/send", "application/json", strings.NewReader(order))
		require.NoError(t, err)
		require.NoError(t, res.Body.Close())
		require.Equal(t, http.StatusOK, res.StatusCode)
	}
	sender, err := page.Account(t.Context(), network.Accounts[0].Address)
	require.NoError(t, err)
	require.EqualValues(t, 2, sender.Next)
	require.Eventually(t, func() bool {
		payee, err := page.Account(t.Context(), network.Payees[1].Address)
		return err == nil && payee.Balance == 10
	}, time.Minute, 20*time.Millisecond)
}

// v0.10.0 has signed texts that the command now refuses, such as JSON with a repeated name.
func TestOpenPaymentSettlesAlthoughItsTextIsNowRefused(t *testing.T) {
	u := newSaltingUser(t)
	u.interrupt(payBob+"PORT --payment-id a", false)
	stricter := storedSpec(payments(1))
	stricter.Wallet.Actions[0].Sign = func(spec.Request) ([]byte, error) { return nil, errors.New("the text is ambiguous") }
	program, err := app.New(stricter)
	require.NoError(t, err)
	later := &walletUser{T: t, dir: u.dir, port: u.port, app: program}
	later.fails(payBob+"PORT --payment-id b", "the text is ambiguous")
	later.ok(payBob + "PORT --payment-id a --timeout 30s")
	u.hasPaid(1)
}
