package p2ptest_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/made"
	"github.com/synodkit/synod/p2p/advertise"
	"github.com/synodkit/synod/p2p/blockfetch"
	"github.com/synodkit/synod/p2p/chainsync"
	"github.com/synodkit/synod/p2p/facts"
	"github.com/synodkit/synod/p2p/lossy"
	"github.com/synodkit/synod/p2p/request"
	"github.com/synodkit/synod/p2p/statesync"
	"github.com/synodkit/synod/p2p/table"
	"github.com/synodkit/synod/p2p/txsubmission"
)

// style is a way to talk, as somebody sees it who has to choose one.
type style struct {
	of                              *table.Protocol
	take, order, lost, bound, waits string
}

func styles() []style {
	steps, grants := ahead(chainsync.Protocol()), ahead(facts.Protocol())
	return []style{
		{request.Kind[int, int]{Name: "request"}.Protocol(),
			"request and response", "one request at a time", "nothing",
			"one message, sized by `Kind`", "the client, for the response"},
		{chainsync.Protocol(),
			"headers of a chain that can roll back", "chain order, with rollbacks", "headers rolled back before sending",
			fmt.Sprintf("%d pipelined requests", steps), "the server at its tip; the client when `Ahead` of its own chain"},
		{blockfetch.Protocol(),
			"bodies of known headers", "chain order within a request", "nothing: another peer is asked",
			"`RangeMax` blocks and `BytesMax`", "the client, until a peer has the block"},
		{statesync.Protocol(),
			"a ledger snapshot for a new node", "block, headers, state", "nothing: `Fetch` completes or fails",
			"the stream's window, in chunks of " + size(statesync.ChunkBytesMax), "the server, for the reader; the client drops a slow peer"},
		{txsubmission.Protocol(),
			"transactions that depend on each other", "the source's order", "entries that left the source",
			fmt.Sprintf("%d IDs; %s per request", txsubmission.WindowMax, size(txsubmission.RequestBytesMax)), "the server, for new entries; the client while its pool is full"},
		{facts.Protocol(),
			"gossip of small signed messages", "priority, then the source's order", "messages that the source pruned",
			fmt.Sprintf("two windows of %d messages and %s, and single messages of a slow client, in up to %d grants", facts.FactsMax, size(facts.BytesMax), grants), "the server, for new messages; the client while `Take` blocks"},
		{advertise.Protocol(),
			"gossip of large bodies, announced by ID", "request order", "bodies that no peer still has",
			fmt.Sprintf("%d bodies of %s", advertise.RequestMax, size(advertise.BodyBytesMax)), "the client, until a peer has the body"},
		{lossy.Protocol(),
			"hints and measurements", "publication order", "the oldest, with a count for the receiver",
			fmt.Sprintf("%d messages of %s", lossy.CreditsMax, size(lossy.BytesMax)), "only the receiver"},
	}
}

// ahead is how many requests a protocol lets be under way at once.
func ahead(p *table.Protocol) (n int) {
	for _, m := range p.Messages {
		n = max(n, m.Pipeline.High)
	}
	return n
}

func size(bytes int) string {
	if bytes >= 1<<20 {
		return fmt.Sprintf("%d MiB", bytes>>20)
	}
	return fmt.Sprintf("%d KiB", bytes>>10)
}

// silence is the longest that a side may have agency and say nothing.
func silence(p *table.Protocol, side table.Agency) string {
	var longest time.Duration
	for _, s := range p.States {
		if s.Agency == side {
			longest = max(longest, s.Timeout)
		}
	}
	switch {
	case longest == table.Forever:
		return "none"
	case longest == 0:
		return "`Kind.Within`"
	case longest >= time.Hour:
		return fmt.Sprintf("%d h", longest/time.Hour)
	}
	return fmt.Sprintf("%d s", longest/time.Second)
}

// TestStyles compares the table of docs/networking.md with the protocols' tables and limits. To write it anew:
// go test ./p2p/p2ptest -run TestStyles -rewrite
func TestStyles(t *testing.T) {
	var b strings.Builder
	b.WriteString("| Package | Use | Order | Can miss | In-flight limit | Blocks | Idle timeout: client, server |\n")
	b.WriteString("|---|---|---|---|---|---|---|\n")
	for _, s := range styles() {
		fmt.Fprintf(&b, "| [%s](../p2p/%[1]s/doc.go) | %s | %s | %s | %s | %s | %s, %s |\n", s.of.Name, s.take, s.order, s.lost, s.bound, s.waits,
			silence(s.of, table.Initiator), silence(s.of, table.Responder))
	}
	const page = "../../docs/networking.md"
	made.Part(t, page, "from the protocols", b.String())
	text, err := os.ReadFile(page)
	require.NoError(t, err)

	protocols, err := filepath.Glob("../*/PROTOCOL.md")
	require.NoError(t, err)
	require.NotEmpty(t, protocols)
	for _, p := range protocols {
		name := filepath.Base(filepath.Dir(p))
		require.Contains(t, string(text), "["+name+"](../p2p/"+name+"/doc.go)", "a protocol that nobody finds who has to choose one")
	}
}
