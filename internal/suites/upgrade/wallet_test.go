//go:build wide

package upgrade

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
)

// The programs in testdata/wallet pay one token to this address.
var walletPayee = strings.Repeat("11", 32)

// walletCommand returns the command line for a named payment with the Go or JavaScript client of a tree.
func (w *network) walletCommand(tree func(string) string, language, url, payment string) []string {
	args := []string{url, w.path("accounts", "alice.key"), w.path("journal"), payment, walletPayee}
	if language == "go" {
		return append([]string{tree("wallet")}, args...)
	}
	return append([]string{"node", "testdata/wallet/wallet.mjs", tree("js")}, args...)
}

// pay returns the hash and the height of the payment.
func (w *network) pay(tree func(string) string, language, payment string) string {
	args := w.walletCommand(tree, language, w.nodes[0].url(), payment)
	cmd := command(w.t, args[0], args[1:]...)
	cmd.Stderr = w.t.Output()
	out, err := cmd.Output()
	require.NoError(w.t, err)
	return string(out)
}

// interruptPayment kills the release's wallet once the node has its transaction, before any answer arrives.
func (w *network) interruptPayment(language, payment string) {
	var sent atomic.Bool
	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: w.nodes[0].address})
	proxy := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/tx" {
			node.ServeHTTP(out, r)
			return
		}
		node.ServeHTTP(httptest.NewRecorder(), r)
		sent.Store(true)
		<-r.Context().Done()
	}))
	w.t.Cleanup(proxy.Close)
	args := w.walletCommand(released, language, proxy.URL, payment)
	wallet := newServer(w.t, "wallet", 0)
	wallet.start(args[0], args[1:]...)
	await(w.t, "the wallet sends", sent.Load)
	stop(syscall.SIGKILL, wallet)
}

func (w *network) paid() string {
	return getJSON[api.Value](w.nodes[0], "/query/bank.balances/"+walletPayee).Value
}

// A wallet that could not read a finished or an open payment in the release's journal would pay it again.
func TestSynodWalletJournals(t *testing.T) {
	needRelease(t)
	forEach(t, "go js", func(t *testing.T, language string) {
		w, outcome := writtenNetwork(t, "tendermint", func(w *network) string {
			w.nodes = w.nodes[:1]
			w.init(released(synod))
			w.start(released(synod), w.nodes...)
			outcome := w.pay(released, language, "finished")
			w.interruptPayment(language, "open")
			await(t, "the open payment runs", func() bool { return w.paid() == "2" })
			stop(syscall.SIGTERM, w.nodes...)
			return outcome
		})
		w.start(current(synod), w.nodes[0])
		w.pay(oldest, language, "by the old wallet")
		require.Equal(t, outcome, w.pay(current, language, "finished"))
		w.pay(current, language, "open")
		w.pay(current, language, "new")
		require.Equal(t, "4", w.paid())
	})
}

func TestSynodJavaScriptExports(t *testing.T) {
	needNewest(t)
	requireNames(t, "js", "connect.send", func(dir string) []string {
		return strings.Fields(run(t, "node", "testdata/exports.mjs", dir))
	})
}
