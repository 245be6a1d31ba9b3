package cli

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/internal/testnet/folder"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/testport"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet/spec"
)

// onEachLedger runs a test on a ledger that takes a salt, and on one that takes none.
func onEachLedger(t *testing.T, test func(payingUser)) {
	t.Parallel()
	for name, a := range map[string]*app.App{"salted": paymentLedger(t, 1), "coin": cointest.App()} {
		t.Run(name, func(t *testing.T) { test(newPayingUser(t, a, "50ms")) })
	}
}

// interrupted ends a command, whose line lacks its node's URL, while it waits for a block.
func (u payingUser) interrupted(line, flags string) error {
	ctx, cancel := context.WithCancel(u.Context())
	defer cancel()
	_, err := u.run(ctx, line+u.proxy("/events", func(http.ResponseWriter, *http.Request) { cancel() })+" --wait "+flags)
	return err
}

func (u payingUser) interruptWait(line string) {
	require.ErrorContains(u, u.interrupted(line, ""), "the same command goes on with it")
}

func TestCommandThatIsRepeatedUntilItSucceedsPaysOnce(t *testing.T) {
	onEachLedger(t, func(u payingUser) {
		repeating := u.proxy("/tx", func(w http.ResponseWriter, r *http.Request) {
			u.deliver(r)
			u.node.ServeHTTP(w, r)
		})
		if _, err := u.run(u.Context(), payBob+repeating); err != nil {
			require.ErrorContains(u, err, "to make another payment, add --again")
			u.hasPaid(1)
			u.ok(payBob + "PORT")
		}
		u.hasPaid(1)

		u.interruptWait(payBob)
		u.interruptWait(payBob)
		u.ok(payBob + "PORT --wait")
		u.hasPaid(2)

		closed, err := os.Create(filepath.Join(u.dir, "out"))
		require.NoError(u, err)
		require.NoError(u, closed.Close())
		line := strings.Fields(strings.Replace(payBob, "DIR", u.dir, 1) + testport.Address(u.port))
		require.ErrorContains(u, Run(u.Context(), u.app, line, closed, io.Discard), "could not be printed")
		u.ok(payBob + "PORT")
		u.hasPaid(3)

		u.interruptWait(payBob)
		u.ok(payBob + "PORT --again")
		u.ok(payBob + "PORT")
		u.hasPaid(6)
	})
}

// One node may give up a transaction that its peers still have.
func TestRepeatAfterALateRefusalPaysOnce(t *testing.T) {
	onEachLedger(t, func(u payingUser) {
		givesUp := u.proxy("/tx/", func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprintf(w, `{"hash": %q, "stage": "refused", "reason": "no room"}`, path.Base(r.URL.Path))
		})
		u.fails(payBob+givesUp+" --wait", "was refused: no room")
		u.ok(payBob + "PORT --wait")
		u.hasPaid(1)
	})
}

func TestErrorAdvisesNoRepeatThatWouldPayTwice(t *testing.T) {
	onEachLedger(t, func(u payingUser) {
		const warning = "a repeat with --again would pay once more"
		u.fails(payBob+u.proxy("/tx", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) })+" --again", warning)
		require.ErrorContains(u, u.interrupted(payBob, "--again"), warning)
		u.ok(payBob + "PORT")
		u.hasPaid(1)
	})
}

func TestPaymentThatCannotBeRecordedNeedsAgain(t *testing.T) {
	onEachLedger(t, func(u payingUser) {
		history := filepath.Join(u.dir, "net/accounts/alice.sent")
		require.NoError(u, os.Mkdir(history, 0o700)) // nobody can write that, not even root
		u.fails(payBob+"PORT", "alice.sent cannot be written; give it a writable directory, or add --again")
		u.hasPaid(0)

		err := u.interrupted(payBob, "--again")
		require.ErrorContains(u, err, "do not repeat the command")
		require.NotContains(u, err.Error(), "goes on with it")
		u.hasPaid(1)
	})
}

func TestRunningCommandKeepsItsPaymentFromAnEqualOne(t *testing.T) {
	onEachLedger(t, func(u payingUser) {
		waiting, resume := make(chan struct{}), make(chan struct{})
		held := u.proxy("/tx/", func(w http.ResponseWriter, r *http.Request) {
			close(waiting)
			<-resume
			u.node.ServeHTTP(w, r)
		})
		var first sync.WaitGroup
		first.Go(func() {
			_, err := u.run(u.Context(), payBob+held+" --wait")
			assert.NoError(u, err)
		})
		<-waiting
		_, err := u.run(u.Context(), payBob+"PORT")
		close(resume)
		first.Wait()
		require.NoError(u, err)
		u.hasPaid(2)
		left, err := filepath.Glob(filepath.Join(u.dir, "net/accounts/alice.sent.*"))
		require.NoError(u, err)
		require.Empty(u, left, "no payment is open, and no command runs")
	})
}

func TestLaggingNodeMergesNoPaymentsWithoutASalt(t *testing.T) {
	u := newPayingUser(t, cointest.App(), "50ms")
	u.ok(payBob + "PORT")
	u.ok(payBob + u.proxy("/account/", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"next_nonce": 0}`) }))
	u.hasPaid(2)
}

func TestRepeatMayOfferAnotherFee(t *testing.T) {
	u := newSaltingUser(t)
	u.payUnnoticed(http.StatusBadGateway)
	u.ok(payBob + "PORT --fee 20")
	u.hasPaid(1)

	u.fails(payBob+u.proxy("/tx", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) }), "may have been made")
	require.Contains(t, u.ok(payBob+"PORT --fee 20"), "fee 20")
	u.hasPaid(2)
	u.ok(payBob + "PORT")
	u.hasPaid(3)
}

// forgetfulNode includes each transaction in slot 0, and loses its answer while failing is set.
type forgetfulNode struct {
	genesis chain.Hash
	peer    string
	taken   []chain.Hash
	failing bool
}

func (n *forgetfulNode) serve(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.URL.Path == "/status":
		fmt.Fprintf(w, `{"genesis": %q, "peer_id": %q}`, n.genesis, n.peer)
	case strings.HasPrefix(r.URL.Path, "/account/"):
		fmt.Fprintf(w, `{"next_nonce": %d}`, len(n.taken))
	case r.Method == http.MethodGet:
		fmt.Fprint(w, `{"stage": "included", "block": {"height": 1, "slot": 0}}`)
	default:
		raw, _ := io.ReadAll(r.Body) // it is in memory
		n.taken = append(n.taken, chain.HashOf(raw))
		if n.failing {
			w.WriteHeader(http.StatusBadGateway)
		}
		fmt.Fprintf(w, `{"hash": %q}`, chain.HashOf(raw))
	}
}

// inVirtualTime gives a test a function that pays at a forgetfulNode.
func inVirtualTime(t *testing.T, test func(*testing.T, chain.Genesis, *forgetfulNode, func(p folder.UnnamedPayment, failing bool) error)) {
	u := &walletUser{T: t, app: cointest.App(), dir: t.TempDir()}
	u.ok("init --out DIR/net --nodes 1")
	w := folder.OpenWallet(u.app, filepath.Join(u.dir, "net"))
	g, err := home.ReadGenesis(w.Dir)
	require.NoError(t, err)
	d, err := w.Draft("send", "alice", spec.Args{"to": "bob", "amount": "5"})
	require.NoError(t, err)
	synctest.Test(t, func(t *testing.T) {
		node := &forgetfulNode{genesis: g.Hash()}
		n, err := api.NewClient("http://127.0.0.1:1")
		require.NoError(t, err)
		n.HTTP().Transport = directHandler(node.serve)
		test(t, g, node, func(p folder.UnnamedPayment, failing bool) error {
			node.failing = failing
			p.Draft, p.Report = d, func([]byte, bool) error { return nil }
			return w.Send(t.Context(), n, p)
		})
	})
}

func TestPaymentTakesNoNonceThatWentToAnotherNode(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, _ chain.Genesis, node *forgetfulNode, send func(folder.UnnamedPayment, bool) error) {
		require.NoError(t, send(folder.UnnamedPayment{}, false))
		node.peer, node.taken = "another", nil
		require.ErrorIs(t, send(folder.UnnamedPayment{}, false), folder.ErrNodeBehind)
		require.Empty(t, node.taken)
		require.NoError(t, send(folder.UnnamedPayment{Again: true}, false))
		require.Len(t, node.taken, 1)
	})
}

func TestOnlyAPromptRepeatFinishesAPaymentThatHasRun(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, g chain.Genesis, node *forgetfulNode, send func(folder.UnnamedPayment, bool) error) {
		ctx := t.Context()
		var plain folder.UnnamedPayment
		sleepUntil := func(age time.Duration) { require.NoError(t, env.Sleep(ctx, g.Start.Add(age).Sub(env.Now(ctx)))) }

		require.Error(t, send(plain, true))
		sleepUntil(10*time.Minute - time.Second)
		require.NoError(t, send(plain, false))
		require.Len(t, node.taken, 1)

		require.Error(t, send(plain, true))
		sleepUntil(10 * time.Minute)
		for range 3 {
			require.ErrorIs(t, send(plain, false), folder.ErrUnsettled)
		}
		require.Len(t, node.taken, 2)

		// An order of the dashboard is its own payment, at any age.
		order := folder.UnnamedPayment{Order: "a"}
		require.Error(t, send(order, true))
		require.NoError(t, send(order, false))
		require.NoError(t, send(order, false))
		require.Len(t, node.taken, 3)
		require.ErrorIs(t, send(plain, false), folder.ErrUnsettled)

		require.NoError(t, send(folder.UnnamedPayment{Again: true}, false))
		require.NoError(t, send(plain, false))
		require.Len(t, node.taken, 5)
	})
}

// v0.8.0 has recorded only the hash, nonce and salt of an open payment, and the releases up to v0.5.0 no checksum.
func TestRepeatFinishesAPaymentOfAnEarlierRelease(t *testing.T) {
	u := newSaltingUser(t)
	u.payUnnoticed(http.StatusBadGateway)
	stored := decoded[[]struct {
		Hash chain.Hash
		Salt uint32
	}](t, u.read("net/accounts/alice.sent"))[0]
	u.write("net/accounts/alice.sent", fmt.Sprintf(`[{"hash":%q,"nonce":0,"node":"a","salt":%d,"open":true}]`, stored.Hash, stored.Salt))
	require.Contains(t, u.ok(payBob+"PORT"), stored.Hash.String())
	u.hasPaid(1)
}

func TestKeyInANodesFolderHasAHistory(t *testing.T) {
	u := newSaltingUser(t)
	require.NoError(t, os.RemoveAll(filepath.Join(u.dir, "net/accounts")))
	const pay = "tx send --home DIR/net/node0 --from node0 --to node0 --amount 5 --node "
	u.interruptWait(pay)
	require.Contains(t, u.ok(pay+"PORT"), "nonce 0")
}

// withoutDryRun returns a URL of the node at which the first dry run is not found.
func (u *walletUser) withoutDryRun() string {
	node := api.Proxy(func(context.Context) string { return testport.Address(u.port) })
	return payingUser{u, node}.proxy("/simulate", http.NotFound)
}

func TestNothingIsSentThatWouldFail(t *testing.T) {
	u := newWalletUser(t)
	u.startNode()
	for _, flags := range []string{"", " --wait", " --payment-id a"} {
		u.fails("tx send --home DIR/net --node PORT --from alice"+flags, "nothing was sent, since a dry run has failed (refused): closed")
	}
	payingUser{walletUser: u}.hasPaid(0)
}

// The second transaction needs the first, which no block holds.
func TestDryRunRefusesNothingWhileItsSenderHasPendingTransactions(t *testing.T) {
	type step struct{ Number uint64 }
	const last kvledger.Table[struct{}, uint64] = "last"
	a, err := app.New(kvledger.App[step]{Name: "steps", Rules: 1, Tables: []kvledger.Queryable{last}, Execute: func(c *kvledger.Context, x step) error {
		if done, _ := last.Get(c, struct{}{}); x.Number != done+1 {
			return kvledger.Refusal("out of order")
		}
		last.Set(c, struct{}{}, x.Number)
		return nil
	}}.Spec())
	require.NoError(t, err)
	u := newStalledUser(t, a)
	const send = "tx send --home DIR/net --node PORT --from alice --number "
	u.fails(send+"2", "out of order")
	u.ok(send + "1")
	u.ok(send + "2")
	u.hasPaid(2)
}

func TestHashWithAWrongLastDigitIsUnknown(t *testing.T) {
	onEachLedger(t, func(u payingUser) {
		var id chain.Hash
		require.NoError(u, id.UnmarshalText([]byte(strings.Fields(u.ok(payBob + "PORT --wait"))[0])))
		u.ok(payBob + "PORT --wait") // so the index has the first
		require.Contains(u, u.ok("tx show --node PORT "+id.String()), " included")
		id[len(id)-1] ^= 1
		u.fails("tx show --node PORT "+id.String(), "is unknown here")
	})
}
