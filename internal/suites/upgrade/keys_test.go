//go:build wide

package upgrade

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/suites/upgrade/recordingtest"
	"github.com/synodkit/synod/internal/testnet/home"
)

func TestSynodEncryptedKey(t *testing.T) {
	needRelease(t)
	convert := func(w *network, binary, direction string) string {
		run(t, binary, "keys", direction, "alice", "--home", w.dir, "--passphrase-file", w.path("passphrase"))
		return readFile(t, w.path("accounts", "alice.key"))
	}
	w, plain := writtenNetwork(t, "tendermint", func(w *network) string {
		w.init(released(synod))
		writeFile(t, w.path("passphrase"), "only for this tést\n")
		plain := readFile(t, w.path("accounts", "alice.key"))
		require.NotContains(t, convert(w, released(synod), "encrypt"), plain)
		return plain
	})
	require.Equal(t, plain, convert(w, current(synod), "decrypt"))
}

// Today's signer refuses a copy that the release's record shows to be old. One that had lost the record
// would serve it, since the copy comes first. Then signers and nodes of different versions work together.
func TestSynodSignerRecord(t *testing.T) {
	needRelease(t)
	w, _ := writtenNetwork(t, "tendermint", func(w *network) any {
		w.nodes = w.nodes[:1]
		w.init(released(synod))
		w.moveKeyToVault()
		w.signBlocks(released(synod), released(synod))
		recordingtest.Copy(t, w.path("node0"), w.path("stale"))
		w.signBlocks(released(synod), released(synod))
		return nil
	})
	w.nodes = w.nodes[:1]
	nodeFirst := *w // upgrades in the other order
	nodeFirst.dir = t.TempDir()
	recordingtest.Copy(t, w.dir, nodeFirst.dir)
	nodeFirst.signBlocks(oldest(synod), current(synod))

	signer := w.startSigner(current(synod))
	stale := newServer(t, "stale", 0)
	stale.start(current(synod), "node", "--home", w.path("stale"), "--until-stdin-closes")
	await(t, "the old copy ends", stale.ended)
	require.Contains(t, readFile(t, stale.log), "the signer refuses this store")
	stop(syscall.SIGTERM, signer)

	w.signBlocks(current(synod), oldest(synod))
	w.signBlocks(current(synod), current(synod))
}

func (w *network) moveKeyToVault() {
	require.NoError(w.t, os.Mkdir(w.path("vault"), 0o700))
	require.NoError(w.t, os.Rename(w.path("node0", home.LeaderFile), w.path("vault", home.LeaderFile)))
	writeFile(w.t, w.path("vault", home.GenesisFile), readFile(w.t, w.path("node0", home.GenesisFile)))
	config := w.path("node0", home.ConfigFile)
	writeFile(w.t, config, strings.Replace(readFile(w.t, config), "{", `{"signer": "../vault/signer.sock",`, 1))
}

func (w *network) startSigner(binary string) *server {
	s := newServer(w.t, "signer", 0)
	s.start(binary, "signer", "--home", w.path("vault"))
	await(w.t, "the signer listens", func() bool { return strings.Contains(readFile(w.t, s.log), "signing with") })
	return s
}

// signBlocks runs the only validator and its signer for a few blocks.
func (w *network) signBlocks(signerBinary, nodeBinary string) {
	signer := w.startSigner(signerBinary)
	w.start(nodeBinary, w.nodes...)
	w.awaitHeight(w.status(w.nodes[0]).Height + 3)
	stop(syscall.SIGTERM, w.nodes...)
	stop(syscall.SIGTERM, signer)
}
