package abci_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/testport"
)

func TestConfigTOMLApplies(t *testing.T) {
	t.Parallel()
	root, port := t.TempDir(), testport.Reserve(t, 2)
	require.NoError(t, spawn(t, "synod-abci", "init", "--home", root).Wait())
	m := &machine{t: t, home: filepath.Join(root, "node0")}
	m.startApp()
	file := func(name string) string { return filepath.Join(m.home, "config", name) }
	require.NoError(t, os.Remove(file("synod.json")))
	require.NoError(t, os.Rename(file("genesis.json"), file("moved.json")))
	config := fmt.Appendf(nil, `proxy_app = %q
		genesis_file = "config/moved.json"
		rpc.laddr = "tcp://127.0.0.1:%d"
		p2p.laddr = "tcp://localhost:%d"
		p2p.recv_rate = 7
		statesync.enable = true`, m.socket, port, port+1)
	require.NoError(t, os.WriteFile(file("config.toml"), config, 0o600))
	node := spawn(t, "synod-abci", "start", "--home", m.home)
	node.expect(fmt.Sprintf("rpc=http://127.0.0.1:%d p2p=/ip4/127.0.0.1/tcp/%d/", port, port+1))
	node.expect("recv_rate.*condition=ignored_settings")
	node.expect("state sync waits")
	rollback := []string{"rollback", "--home", m.home, "--binary", "unused"}
	spawn(t, "synod-abci", rollback...).expect("the node must be stopped")
	node.kill()
	spawn(t, "synod-abci", rollback...).expect("no confirmed block")
	capped := spawn(t, "synod-abci", "start", "--home", m.home, "--public-upload=-1")
	capped.expect("PublicUploadBytesPerSecond is -1")
	capped.kill()
	spawn(t, "synod-abci", "start", "--home", m.home, "--state-sync=false").expect("committed")

	require.NoError(t, os.WriteFile(file("config.toml"), append(config, "\n[rpc"...), 0o600))
	spawn(t, "synod-abci", "start", "--home", m.home).expect("config.toml:7: ")
}

func TestReleasedHomeKeepsItsKey(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	require.NoError(t, spawn(t, "synod-abci", "init", "--home", root).Wait())
	m := &machine{t: t, home: filepath.Join(root, "node0")}
	m.startApp()
	config := "priv_validator_key_file = 'other.json'\nstatesync.enable = true"
	require.NoError(t, os.WriteFile(filepath.Join(m.home, "config", "config.toml"), []byte(config), 0o600))
	node := spawn(t, "synod-abci", "start", "--home", m.home, "--app", m.socket, "--rpc", "127.0.0.1:0", "--listen", "/ip4/127.0.0.1/tcp/0")
	node.expect("(?s)ignoring the files and addresses in config/config.toml.*committed")
}
