package cli

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyAnSDKHomeLeavesLoopback(t *testing.T) {
	for genesis, listen := range map[string]string{
		`{"consensus_params": {}}`:      "/ip4/127.0.0.1/tcp/26656",
		`{"consensus": {"params": {}}}`: "/ip4/0.0.0.0/tcp/36656",
	} {
		home := t.TempDir()
		require.NoError(t, createFile(filepath.Join(home, genesisFile), []byte(genesis)))
		require.NoError(t, createFile(filepath.Join(home, cometFile), []byte(`p2p.laddr = "tcp://0.0.0.0:36656"`)))
		s, err := loadSettings(home)
		require.NoError(t, err)
		require.Equal(t, listen, s.Listen)
	}
}
