package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/internal/testnet/replica"
	"github.com/synodkit/synod/internal/testnet/up"
)

func loaded(t *testing.T, dir string) home.Node {
	n, err := home.LoadNode(dir)
	require.NoError(t, err)
	return n
}

func installed(t *testing.T, dir, from string, flags ...string) home.Node {
	mustRun(t, append([]string{"genesis", "install", "--home", dir, "--from", from}, flags...)...)
	return loaded(t, dir)
}

func TestNewFoldersListAllNodes(t *testing.T) {
	for _, flags := range [][]string{nil, {"--deploy", Compose}, {"--deploy", Kubernetes}} {
		out := t.TempDir()
		mustRun(t, append([]string{"init", "--out", out, "--nodes", "10"}, flags...)...)
		mustRun(t, "add-node", "--home", out)
		require.Len(t, loaded(t, filepath.Join(out, "node0")).Config.Peers, 9)
		require.Len(t, loaded(t, filepath.Join(out, "node10")).Config.Peers, 10)
	}
	dirs, files := prepared(t, strings.Fields(strings.Repeat("1 ", 10))...)
	out := t.TempDir()
	mustRun(t, assembling(out, files...)...)
	require.Len(t, installed(t, dirs[0], out).Config.Peers, 9)
	require.Zero(t, up.Settings{Discover: true}.Apply(replica.Config{}).Targets.Active, "any peer may be a sentry")
}

func TestPublishedAddressIsAnnounced(t *testing.T) {
	const published = "/dns/a.example/tcp/7600"
	dir := t.TempDir()
	out := t.TempDir()
	mustRun(t, "genesis", "prepare", "--home", dir, "--address", published)
	mustRun(t, assembling(out, filepath.Join(dir, home.ValidatorFile))...)
	n := installed(t, dir, out)
	require.Zero(t, n.Config.Reach, "earlier releases refuse these keys")
	for want, flags := range map[string]home.NodeConfig{
		published:              {Listen: "/ip4/0.0.0.0/tcp/1"},
		"":                     {Listen: "/ip4/127.0.0.1/tcp/7600"},
		"/ip4/192.0.2.1/tcp/1": {Reach: home.Reach{Announce: []string{"/ip4/192.0.2.1/tcp/1"}}},
		published + " /dns/a.example/udp/1/quic-v1": {Reach: home.Reach{AlsoListen: []string{"/ip6/::/tcp/7600", "/ip4/0.0.0.0/udp/1/quic-v1"}}},
	} {
		changed, err := n.Override(flags)
		require.NoError(t, err)
		require.Equal(t, want, strings.Join(changed.Announced(), " "))
	}
	backup := home.Node{Dir: t.TempDir(), Config: n.Config}
	require.NoError(t, home.CopyNode(backup.Dir, n))
	require.Equal(t, []string{published}, backup.Announced())

	out = t.TempDir()
	mustRun(t, "init", "--out", out, "--nodes", "2", "--hosts", "/dns/a.example,/dns6/b.example")
	n = loaded(t, filepath.Join(out, "node0"))
	require.Equal(t, []string{published}, n.Announced())
	other := n.Config.Peers[0]
	require.Contains(t, other, "/dns6/b.example/tcp/7600/p2p/")
	_, err := n.Override(home.NodeConfig{Peers: []string{other, strings.Replace(other, "tcp/7600", "udp/7600/quic-v1", 1)}})
	require.NoError(t, err, "a peer may have several addresses")
}

func TestGenesisPublishesOnlyTheSentries(t *testing.T) {
	sentryDirs := []string{t.TempDir(), t.TempDir()}
	var sentries []string
	for i, dir := range sentryDirs {
		printed := mustRun(t, "genesis", "sentry", "--home", dir, "--address", fmt.Sprintf("/dns/s%d.example/tcp/7600", i))
		sentries = append(sentries, strings.TrimSpace(printed))
	}
	hidden := t.TempDir()
	printed := mustRun(t, "genesis", "prepare", "--home", hidden, "--sentry", sentries[0], "--sentry", sentries[1])
	_, id, _ := strings.Cut(strings.TrimSpace(printed), "--private-peer ")
	dirs, files := prepared(t, "1")
	files = append(files, filepath.Join(hidden, home.ValidatorFile))
	out := t.TempDir()
	mustFail(t, "raft does not work behind sentries", assembling(out, append(files, "--consensus", "raft")...)...)
	mustRun(t, assembling(out, files...)...)

	text, err := os.ReadFile(files[1])
	require.NoError(t, err)
	require.NotContains(t, string(text), id)
	forged := t.TempDir()
	mustRun(t, assembling(forged, scenarioFile(t, strings.Replace(string(text), "s1.example", "s9.example", 1)))...)
	mustFail(t, "sentries: the others would dial", "genesis", "install", "--home", hidden, "--from", forged)

	require.Equal(t, sentries, installed(t, dirs[0], out).Config.Peers)
	validator := installed(t, hidden, out)
	require.Equal(t, id, validator.Config.PeerID)
	require.Equal(t, sentries, validator.Config.Peers)
	require.Contains(t, validator.Config.Listen, "/127.0.0.1/")
	require.Empty(t, validator.Announced())
	mustFail(t, "would reveal the validator", "node", "--home", hidden, "--discover")

	mustFail(t, "needs --private-peer", "genesis", "install", "--home", sentryDirs[0], "--from", out)
	sentry := installed(t, sentryDirs[0], out, "--private-peer", id)
	require.Equal(t, []string{id}, sentry.Config.PrivatePeers)
	require.Equal(t, []string{"/dns/s0.example/tcp/7600"}, sentry.Announced())
	require.Len(t, sentry.Config.Peers, 2)
	require.True(t, sentry.Keys.Leader.IsZero())
}
