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

// interruptPayment kills a wallet once the node has its transaction, before any answer arrives.
func (w *network) interruptPayment(commandFor func(url string) []string) {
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
	args := commandFor(proxy.URL)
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
			w.init(released(synod), "--app-version", "0") // the only one that the Go wallet has
			w.start(released(synod), w.nodes...)
			outcome := w.pay(released, language, "finished")
			w.interruptPayment(func(url string) []string { return w.walletCommand(released, language, url, "open") })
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

// A command that could not read the release's open payment would pay it again.
func TestSynodOpenPayment(t *testing.T) {
	if !needRelease(t).openPayments {
		t.Skip("this release has no recording of an open payment")
	}
	w, _ := writtenNetwork(t, "tendermint", func(w *network) any {
		w.nodes = w.nodes[:1]
		w.init(released(synod))
		w.start(released(synod), w.nodes...)
		w.pay(released, "js", "first") // tx refuses a hexadecimal address that has no account
		w.interruptPayment(func(url string) []string { return w.sendCommand(released(synod), url) })
		await(t, "the open payment runs", func() bool { return w.paid() == "2" })
		stop(syscall.SIGTERM, w.nodes...)
		return nil
	})
	w.start(current(synod), w.nodes[0])
	args := w.sendCommand(current(synod), w.nodes[0].url())
	if out, err := command(t, args[0], args[1:]...).CombinedOutput(); err != nil {
		require.Contains(t, string(out), "--again") // once the payment's block is ten minutes old
	}
	require.Equal(t, "2", w.paid())
	run(t, args[0], append(args[1:], "--again")...)
	require.Equal(t, "3", w.paid())
}

// sendCommand returns the command line for a payment without a name.
func (w *network) sendCommand(binary, url string) []string {
	return []string{
		binary, "tx", "send", "--from", "alice", "--to", walletPayee, "--amount", "1",
		"--wait", "--timeout", giveUpAfter.String(), "--home", w.dir, "--node", url,
	}
}

func TestSynodJavaScriptExports(t *testing.T) {
	needNewest(t)
	requireNames(t, "js", "connect.send", func(dir string) []string {
		return strings.Fields(run(t, "node", "testdata/exports.mjs", dir))
	})
}
