package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/app"
	"github.com/synodkit/synod/internal/testnet/cointest"
	"github.com/synodkit/synod/internal/testport"
	"github.com/synodkit/synod/node/kvledger"
)

// payingUser pays through proxies in front of one node.
type payingUser struct {
	*walletUser
	node http.Handler
}

type simplePayment struct {
	To     string
	Amount uint64
}

func payments(rules uint32) kvledger.App[simplePayment] {
	return kvledger.App[simplePayment]{
		Name:    "pay",
		Rules:   rules,
		Charge:  func(*kvledger.Context) error { return nil },
		Execute: func(*kvledger.Context, simplePayment) error { return nil },
	}
}

func paymentLedger(t *testing.T, rules uint32) *app.App {
	a, err := app.New(storedSpec(payments(rules)))
	require.NoError(t, err)
	return a
}

func newPayingUser(t *testing.T, a *app.App, slot string) payingUser {
	t.Parallel()
	u := &walletUser{T: t, app: a, dir: t.TempDir(), port: testport.Reserve(t, 2)}
	u.ok(fmt.Sprint("init --out DIR/net --nodes 1 --consensus tendermint --slot ", slot, " --http-port PORT --p2p-port ", u.port+1))
	u.startNode()
	return payingUser{u, api.Proxy(func(context.Context) string { return fmt.Sprint("127.0.0.1:", u.port) })}
}

// newSaltingUser pays on a ledger that puts spec.Request.Salt into its transactions.
func newSaltingUser(t *testing.T) payingUser { return newPayingUser(t, paymentLedger(t, 1), "50ms") }

const payBob = "tx send --home DIR/net --from alice --to bob --amount 5 --node "

// proxy returns a URL at which fault answers the first request for a path.
func (u payingUser) proxy(path string, fault http.HandlerFunc) string {
	var done atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, path) && !done.Swap(true) {
			fault(w, r)
			return
		}
		u.node.ServeHTTP(w, r)
	}))
	u.Cleanup(server.Close)
	return server.URL
}

// deliver gives the node a copy of a request, and drops the answer.
func (u payingUser) deliver(r *http.Request) {
	raw, err := io.ReadAll(r.Body)
	assert.NoError(u, err)
	r.Body = io.NopCloser(bytes.NewReader(raw))
	u.node.ServeHTTP(httptest.NewRecorder(), r)
	r.Body = io.NopCloser(bytes.NewReader(raw))
}

func (u payingUser) hasPaid(times int) {
	u.Helper()
	require.Contains(u, u.ok("keys show alice --home DIR/net --node PORT"), fmt.Sprintf(" next nonce %d\n", times))
}

func TestSendPaysOnceBehindAProxyThatRepeats(t *testing.T) {
	u := newSaltingUser(t)
	u.ok(payBob + u.proxy("/tx", func(w http.ResponseWriter, r *http.Request) {
		u.deliver(r)
		u.node.ServeHTTP(w, r)
	}))
	u.hasPaid(1)
	for i, status := range []int{http.StatusBadRequest, http.StatusBadGateway} {
		u.ok(payBob + u.proxy("/tx", func(w http.ResponseWriter, r *http.Request) {
			u.deliver(r)
			w.WriteHeader(status)
		}))
		u.hasPaid(2 + i)
	}
}

func TestSendCanBeRepeatedAfterARefusal(t *testing.T) {
	u := newSaltingUser(t)
	refuse := func(delivered bool) {
		lagging := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path == "/tx":
				if delivered {
					u.deliver(r)
				}
				http.Error(w, `{"error": "insufficient funds"}`, http.StatusBadRequest)
			case strings.HasPrefix(r.URL.Path, "/tx/"):
				http.NotFound(w, r)
			default:
				u.node.ServeHTTP(w, r)
			}
		}))
		defer lagging.Close()
		u.fails(payBob+lagging.URL, "insufficient funds")
	}
	paid := 0
	for _, delivered := range []bool{true, false} {
		for _, between := range []int{0, 1} {
			refuse(delivered)
			for range between {
				u.ok(payBob + "PORT --amount 6")
			}
			u.ok(payBob + "PORT")
			paid += between + 1
			u.hasPaid(paid)
		}
	}
}

func TestSendFailsIfAnEqualPaymentTakesItsNonce(t *testing.T) {
	u := newSaltingUser(t)
	signed := strings.TrimSpace(u.ok(signOffline + "--to bob --amount 5"))
	u.fails(payBob+u.proxy("/tx", func(w http.ResponseWriter, r *http.Request) {
		_, err := u.run(u.Context(), "tx submit --wait --node PORT "+signed)
		assert.NoError(u, err)
		u.node.ServeHTTP(w, r)
	}), "another wallet may use this key")
	for range 2 {
		u.fails(payBob+"PORT", "add --again")
	}
	u.hasPaid(1)
	u.ok(payBob + "PORT --again")
	u.hasPaid(2)
}

func TestWaitOutlastsANodeThatLacksTheTransaction(t *testing.T) {
	u := newSaltingUser(t)
	require.Contains(u, u.ok(payBob+u.proxy("/tx/", http.NotFound)+" --wait"), " included: ")
	u.hasPaid(1)
}

func TestEqualCommandFinishesAFailedOne(t *testing.T) {
	u := newSaltingUser(t)
	loseAnswer := func(delivered bool) {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !strings.HasPrefix(r.URL.Path, "/tx") {
				u.node.ServeHTTP(w, r)
				return
			}
			if delivered {
				u.deliver(r)
			}
			w.WriteHeader(http.StatusBadGateway)
		}))
		defer server.Close()
		u.fails(payBob+server.URL, "the payment may have been made")
	}
	loseAnswer(false)
	u.ok(payBob + "PORT")
	u.hasPaid(1)
	loseAnswer(true)
	u.fails(payBob+u.proxy("/tx/", http.NotFound), "nothing was sent") // this node lags or has pruned
	u.ok(payBob + "PORT")
	u.hasPaid(2)
	u.ok(payBob + "PORT")
	u.hasPaid(3)
}

func TestRepeatedCommandReplacesNoOtherPayment(t *testing.T) {
	u := newPayingUser(t, paymentLedger(t, 1), "2s")
	const payment = " --home DIR/net --from alice --to bob --amount 5 --node "
	refusing := u.proxy("/tx", func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"error": "insufficient funds"}`, http.StatusBadRequest)
	})
	u.fails("tx send --fee 10"+payment+refusing, "insufficient funds")
	u.ok("tx submit --node PORT " + u.ok("tx sign"+payment+"PORT"))
	u.fails("tx send --fee 10"+payment+"PORT", "nothing was sent")
	require.Contains(t, u.ok("tx send --again --fee 10"+payment+"PORT"), "nonce 1")
}

// laggingNode returns the URL of a node that knows of no transaction, and answers each new one with post.
func (u payingUser) laggingNode(post http.HandlerFunc) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/tx":
			post(w, r)
		case strings.HasPrefix(r.URL.Path, "/account/"):
			fmt.Fprint(w, `{"next_nonce": 0}`)
		case strings.HasPrefix(r.URL.Path, "/tx/"):
			http.NotFound(w, r)
		default:
			u.node.ServeHTTP(w, r)
		}
	}))
	u.Cleanup(server.Close)
	return server.URL
}

// payUnnoticed makes the first payment with a command that fails with an HTTP status.
func (u payingUser) payUnnoticed(status int) {
	u.fails(payBob+u.laggingNode(func(w http.ResponseWriter, r *http.Request) {
		u.deliver(r)
		w.WriteHeader(status)
	}), "another node")
}

func TestRepeatedSendTakesNoFailedLookupAsProof(t *testing.T) {
	u := newSaltingUser(t)
	u.payUnnoticed(http.StatusBadRequest)
	u.fails(payBob+u.proxy("/tx/", http.NotFound), "nothing was sent")
	u.hasPaid(1)
}

func TestRepeatedSendTakesNoSpentNonceAsProof(t *testing.T) {
	u := newSaltingUser(t)
	u.payUnnoticed(http.StatusBadGateway)
	u.fails(payBob+u.laggingNode(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"error": "nonce 0 is spent, the next is 1"}`, http.StatusBadRequest)
	}), "nothing was sent")
}

func TestRepeatedSendTakesNoAcceptedRivalAsProof(t *testing.T) {
	u := newSaltingUser(t)
	u.payUnnoticed(http.StatusBadGateway)
	u.ok(payBob + u.laggingNode(func(w http.ResponseWriter, r *http.Request) {
		raw, err := io.ReadAll(r.Body)
		assert.NoError(u, err)
		assert.NoError(u, json.NewEncoder(w).Encode(api.Receipt{Hash: chain.HashOf(raw)}))
	}) + " --amount 6")
	u.fails(payBob+u.proxy("/tx/", http.NotFound), "nothing was sent")
	u.hasPaid(1)
}

// Released scripts may rely on tx send being tx sign and tx submit in one step.
func TestReleasedLedgersSendWhatTheySign(t *testing.T) {
	for name, a := range map[string]*app.App{"coin": cointest.App(), "rules 0": paymentLedger(t, 0)} {
		t.Run(name, func(t *testing.T) {
			u := newPayingUser(t, a, "50ms")
			signed := strings.TrimSpace(u.ok(signOffline + "--to bob --amount 5"))
			u.ok(payBob + "PORT --wait")
			u.ok("tx submit --node PORT " + signed)
			u.hasPaid(1)
		})
	}
}

// A node also answers 412 while an earlier copy of the request is in progress, which may yet fail.
func TestSendDoesNotRelyOnARequestInProgress(t *testing.T) {
	u := newSaltingUser(t)
	u.ok(payBob + u.proxy("/tx", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusPreconditionFailed) }))
	u.hasPaid(1)
}

// The first node has taken a payment and then failed. The second learns of that payment a moment too late.
func TestRepeatedSendWaitsForANodeThatIsBehind(t *testing.T) {
	u := newSaltingUser(t)
	earlier := strings.TrimSpace(u.ok(signOffline + "--to bob --amount 6"))
	failing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/tx":
			http.Error(w, `{"error": "full"}`, http.StatusServiceUnavailable)
		case strings.HasPrefix(r.URL.Path, "/account/"):
			fmt.Fprint(w, `{"next_nonce": 1}`)
		default:
			u.node.ServeHTTP(w, r)
		}
	}))
	defer failing.Close()
	u.fails(payBob+failing.URL, "full")

	var asked atomic.Int32
	behind := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/account/") && asked.Add(1) == 2 {
			_, err := u.run(u.Context(), "tx submit --wait --node PORT "+earlier)
			assert.NoError(u, err)
		}
		u.node.ServeHTTP(w, r)
	}))
	defer behind.Close()
	u.ok(payBob + behind.URL)
	u.hasPaid(2)
}

// The copy that is in progress can also lose its nonce to another wallet's payment.
func TestSendFailsIfItsCopyHasLostTheNonce(t *testing.T) {
	u := newSaltingUser(t)
	other := strings.TrimSpace(u.ok(signOffline + "--to bob --amount 6"))
	u.fails(payBob+u.proxy("/tx", func(w http.ResponseWriter, _ *http.Request) {
		_, err := u.run(u.Context(), "tx submit --wait --node PORT "+other)
		assert.NoError(u, err)
		w.WriteHeader(http.StatusPreconditionFailed)
	}), "with tx show before you pay again")
	u.hasPaid(1)
}
