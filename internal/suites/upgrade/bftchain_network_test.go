//go:build wide

package upgrade

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/internal/testport"
)

const (
	bftnode = "bftnode" // the program in testdata

	bftProtocols = "tendermint jolteon smartbft modsmart algorand icc snowman gasper bullshark mysticeti"
	dagProtocols = "bullshark mysticeti"

	// The followers come after the validators.
	firstFollower  = size
	secondFollower = size + 1

	offence = "OFFENCE" // begins the line that bftnode logs for evidence or blame
)

// bftStatus is the status of bftnode.
type bftStatus struct {
	Base, Height, Round   uint64
	Tip, Says             string
	Words                 []string
	Pending, BodyBytesMax int
	Leads, Voted          bool
	Voters                int
}

// bftNetwork is four validators and two followers on package bftchain, each of which is a process of either tree.
type bftNetwork struct {
	t     *testing.T
	dir   string
	flags []string
	nodes []*server
	words []string // all that a node has accepted
}

func newBFTNetwork(t *testing.T, protocol string, flags ...string) *bftNetwork {
	const count = secondFollower + 1
	port := testport.Reserve(t, 2*count)
	start := env.Now(t.Context()).UnixMilli()
	w := &bftNetwork{t: t, dir: t.TempDir()}
	w.flags = append(flags, "-consensus", protocol, "-port", strconv.Itoa(port), "-start", fmt.Sprint(start))
	for i := range count {
		w.nodes = append(w.nodes, newServer(t, fmt.Sprint("node", i), port+2*i))
	}
	return w
}

func (w *bftNetwork) store(i int) string { return filepath.Join(w.dir, w.nodes[i].name) }

func (w *bftNetwork) launch(binary string, i int) {
	w.nodes[i].start(binary, slices.Concat(w.flags, []string{"-dir", w.store(i), "-index", strconv.Itoa(i)})...)
}

// open starts nodes without peers.
func (w *bftNetwork) open(binary string, nodes ...int) {
	for _, i := range nodes {
		w.launch(binary, i)
	}
	for _, i := range nodes {
		awaitAnswers(w.nodes[i])
	}
}

func (w *bftNetwork) post(i int, path string) {
	w.t.Helper()
	_, err := w.nodes[i].request(http.MethodPost, path)
	require.NoError(w.t, err)
}

func (w *bftNetwork) connect(nodes ...int) {
	for _, i := range nodes {
		w.post(i, "/connect")
	}
}

func (w *bftNetwork) start(binary string, nodes ...int) {
	w.open(binary, nodes...)
	w.connect(nodes...)
}

func (w *bftNetwork) kill(nodes ...int) {
	for _, i := range nodes {
		require.False(w.t, w.nodes[i].ended(), "node %d has ended", i)
		stop(syscall.SIGKILL, w.nodes[i])
	}
}

func (w *bftNetwork) status(i int) bftStatus { return getJSON[bftStatus](w.nodes[i], "/status") }

// submit gives a node a new word, with dots that make the transaction larger.
func (w *bftNetwork) submit(i, dots int) {
	word := fmt.Sprint("word", len(w.words))
	w.post(i, fmt.Sprintf("/submit?word=%s&dots=%d", word, dots))
	w.words = append(w.words, word)
}

// await waits until the status of each node meets a condition. A failed test shows the last status.
func (w *bftNetwork) await(what string, holds func(bftStatus) bool, nodes ...int) {
	w.t.Helper()
	var last bftStatus
	defer func() {
		if w.t.Failed() {
			w.t.Logf("the last status: %+v", last)
		}
	}()
	for _, i := range nodes {
		await(w.t, fmt.Sprintf("node %d %s", i, what), func() bool {
			last = w.status(i)
			return holds(last)
		})
	}
}

// awaitAllWords waits until the nodes have each accepted word once, and in the same order.
func (w *bftNetwork) awaitAllWords(nodes ...int) {
	w.t.Helper()
	w.await("has all words", func(s bftStatus) bool { return len(s.Words) >= len(w.words) }, nodes...)
	first := w.status(nodes[0]).Words
	require.ElementsMatch(w.t, w.words, first)
	for _, i := range nodes[1:] {
		require.Equal(w.t, first, w.status(i).Words, "node %d", i)
	}
}

// awaitRest waits until a node's pool is empty, and its height and round have stayed for many polls.
func (w *bftNetwork) awaitRest(i int) {
	w.t.Helper()
	const polls = 20
	var before bftStatus
	unchanged := 0
	w.await("rests", func(s bftStatus) bool {
		unchanged++
		if s.Pending > 0 || s.Height != before.Height || s.Round != before.Round {
			before, unchanged = s, 0
		}
		return unchanged == polls
	}, i)
}

// requireNoOffence reads the logs of all runs of the nodes.
func (w *bftNetwork) requireNoOffence() {
	for _, n := range w.nodes {
		if _, err := os.Stat(n.log); err == nil { // a node that has never run has none
			require.NotContains(w.t, readFile(w.t, n.log), offence, n.name)
		}
	}
}
