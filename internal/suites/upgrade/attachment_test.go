//go:build wide

package upgrade

import (
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/store"
)

const rollup = "rollup" // examples/rollup, whose attachment indexes payments

// statement is a part of what that attachment serves.
type statement struct {
	Payments []struct{ Block, Amount uint64 }
}

// The node has pruned the payment's block, so an attachment that had lost its data could not index it again.
func TestLedgerAttachmentData(t *testing.T) {
	if !needRelease(t).attachments {
		t.Skip("this release has no attachments")
	}
	type stored struct {
		Route     string
		Statement statement
	}
	w, want := writtenNetwork(t, "tendermint", func(w *network) stored {
		w.nodes, w.flags = w.nodes[:1], []string{"--retain", "8", "--retain-states", "8"}
		n := w.nodes[0]
		w.init(released(rollup))
		w.start(released(rollup), n)
		tx := w.transact(released(rollup), n, "send --from alice --to bob --amount 7")
		await(t, "the payment's block is pruned", func() bool { return w.status(n).Oldest > tx.Block.Height })
		_, bob, _ := strings.Cut(run(t, released(rollup), "keys", "show", "bob", "--home", w.dir), " ")
		route := "/app/explorer/statement/" + strings.TrimSpace(bob)
		s := getJSON[statement](n, route)
		require.Len(t, s.Payments, 1)
		stop(syscall.SIGKILL, n)
		return stored{route, s}
	})
	n := w.nodes[0]
	// Up to v0.9.0 the example used Config.Attach. Its named attachment has the same keys, and routes below its name.
	want.Route = strings.Replace(want.Route, "/app/statement/", "/app/explorer/statement/", 1)
	w.start(current(rollup), n)
	await(t, "the attachment serves", func() bool {
		_, err := n.request("GET", want.Route)
		return err == nil
	})
	require.Equal(t, want.Statement, getJSON[statement](n, want.Route))
}

const payer = "payer" // the program in testdata

// startPayer waits until the attachments serve, too.
func (w *network) startPayer(binary string, n *server) {
	w.start(binary, n)
	for _, attachment := range []string{"wages", "rent"} {
		await(w.t, attachment+" serves", func() bool {
			body, _ := n.request(http.MethodGet, "/app/"+attachment+"/unused")
			return strings.Contains(body, store.ErrNotFound.Error())
		})
	}
}

// payFrom has an attachment of node0 pay, and returns the hash.
func (w *network) payFrom(attachment, name string) string {
	hash, err := w.nodes[0].request(http.MethodPost, "/app/"+attachment+"/"+name+"?to="+walletPayee)
	require.NoError(w.t, err)
	return hash
}

func (w *network) stageOf(hash string) api.Stage {
	return getJSON[api.Tx](w.nodes[0], "/tx/"+hash).Stage
}

func (w *network) awaitIncluded(hashes ...string) {
	for _, hash := range hashes {
		await(w.t, hash+" is in a block", func() bool { return w.stageOf(hash) == api.Included })
	}
}

// Attachments keep their notes, options and accounts. One of two validators is down, so a payment is pending.
// It runs once, and later ones follow it.
func TestLedgerAttachmentPayments(t *testing.T) {
	if !needRelease(t).namedAttachments {
		t.Skip("this release has no named attachments")
	}
	type hashes struct{ Wages, Rent, Pending string }
	w, want := writtenNetwork(t, "tendermint", func(w *network) (h hashes) {
		w.nodes = w.nodes[:2]
		w.init(released(payer))
		config := w.path("node0", home.ConfigFile)
		writeFile(t, config, strings.Replace(readFile(t, config), "{", `{"attachments": {"rent.amount": 100},`, 1))
		w.start(released(payer), w.nodes[1])
		w.startPayer(released(payer), w.nodes[0])
		h.Wages, h.Rent = w.payFrom("wages", "first"), w.payFrom("rent", "first")
		w.awaitIncluded(h.Wages, h.Rent)
		stop(syscall.SIGTERM, w.nodes[1])
		h.Pending = w.payFrom("wages", "second")
		require.Equal(t, api.Pending, w.stageOf(h.Pending))
		stop(syscall.SIGKILL, w.nodes[0])
		return h
	})
	n := w.nodes[0]
	w.startPayer(current(payer), n)
	require.Equal(t, want, hashes{n.get("/app/wages/first"), n.get("/app/rent/first"), n.get("/app/wages/second")})
	require.Equal(t, api.Pending, w.stageOf(want.Pending))
	require.Equal(t, "101", w.paid())

	third := w.payFrom("wages", "third")
	w.start(oldest(payer), w.nodes[1])
	w.awaitIncluded(want.Pending, third, w.payFrom("rent", "second"))
	require.Equal(t, "203", w.paid())
}
