//go:build wide

package upgrade

import (
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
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
		route := "/app/statement/" + strings.TrimSpace(bob)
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
