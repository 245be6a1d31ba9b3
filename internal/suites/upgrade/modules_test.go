//go:build wide

package upgrade

import (
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/suites/upgrade/recordingtest"
)

const pow = "pow" // examples/pow, a node that is built from mempool and chainsel

// runPow submits words to the node in dir, and kills it once it has printed a text.
func runPow(t *testing.T, binary, dir, awaited string, words ...string) {
	n := newServer(t, pow, 0)
	n.start(binary, append([]string{"-dir", dir}, words...)...)
	await(t, "the node prints "+awaited, func() bool {
		require.False(t, n.ended(), "the node has ended")
		return strings.Contains(readFile(t, n.log), awaited)
	})
	stop(syscall.SIGKILL, n)
}

// The pool's journal has two words that are in blocks, and one that is pending. Without the journal no
// third block is made, and without the chain all three words share the first.
func TestModulesChainAndJournal(t *testing.T) {
	if !needRelease(t).modules {
		t.Skip("this release has no recording of a node from modules")
	}
	site, _ := recordingtest.Written(t, source, 0, func(site recordingtest.Site) any {
		runPow(t, released(pow), site.Dir, `block 1: ["first"]`, "first")
		runPow(t, released(pow), site.Dir, `block 2: ["first" "second"]`, "second")
		runPow(t, released(pow), site.Dir, "listening on", "pending") // the miner begins a second later
		return nil
	})
	runPow(t, current(pow), site.Dir, `block 3: ["first" "second" "pending"]`)
}

// Without the release's receipt, the pool would call a payment refused that has run.
func TestModulesReceipts(t *testing.T) {
	if !needRelease(t).receipts {
		t.Skip("this release stores no receipts")
	}
	site, _ := recordingtest.Written(t, source, 0, func(site recordingtest.Site) any {
		run(t, released("receipts"), "-dir", site.Dir, "-write")
		return nil
	})
	require.Equal(t, "own: unsure\nforeign: refused\n", run(t, current("receipts"), "-dir", site.Dir))
}
