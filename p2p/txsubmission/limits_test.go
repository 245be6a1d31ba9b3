package txsubmission

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p/protogen/gen"
)

// PROTOCOL.md states every limit and rule of the table, so none of them changes unnoticed.
func TestGenerated(t *testing.T) {
	files, err := gen.Files(Protocol(), gen.Config{Package: "txsubmission"})
	require.NoError(t, errors.Join(err, gen.Check(".", files)))
}

func TestConfigDefaultsAndRanges(t *testing.T) {
	cfg := client(config(newPool())).cfg
	require.Equal(t, []int{256 << 10, 256 << 10}, []int{cfg.TxBytesMax, cfg.BytesMax})
	require.Equal(t, []time.Duration{2 * time.Second, time.Second}, []time.Duration{cfg.LeaseFor, cfg.PauseMax})
	for sizes, ok := range map[[2]int]bool{{1, 1}: true, {-1, 1}: false, {1, RequestBytesMax + 1}: false} {
		cfg.TxBytesMax, cfg.BytesMax = sizes[0], sizes[1]
		_, err := NewClient(cfg)
		require.Equal(t, ok, err == nil, sizes)
	}
}

func TestVersion2IsNamedSo(t *testing.T) {
	require.EqualValues(t, 2, ProtocolV2().Version)
	require.Equal(t, Protocol().Name, ProtocolV2().Name)
}
