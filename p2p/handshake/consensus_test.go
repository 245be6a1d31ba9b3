package handshake

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/p2p/p2ptest"
	"github.com/synodkit/synod/stm"
)

func TestConsensusIsCompared(t *testing.T) {
	speaks := func(consensus string, versions ...uint16) Config {
		c := config("n", "g", versions...)
		c.Consensus = consensus
		return c
	}
	long := strings.Repeat("x", 1000)
	for name, c := range map[string]struct {
		mine, theirs Config
		version      uint16 // 0: refused
	}{
		"same":                {speaks("a", 1, 2), speaks("a", 1, 2), 2},
		"different":           {speaks("a", 1, 2), speaks("b", 1, 2), 0},
		"in an older version": {speaks("a", 1), speaks("b", 1, 2), 0},
		"unnamed responder":   {speaks("a", 2), speaks("", 2), 2},
		"unnamed":             {speaks("", 2), speaks("b", 2), 2},
		"long and same":       {speaks(long, 2), speaks(long, 2), 2},
		"long but another":    {speaks(long+"a", 2), speaks(long+"b", 2), 0},
	} {
		t.Run(name, func(t *testing.T) {
			a, b := p2ptest.Pipe(t.Context())
			me, them, err := shake(t.Context(), c.mine, c.theirs, a, b)
			require.NoError(t, err)
			for _, side := range []outcome{me, them} {
				require.Equal(t, c.version, side.version)
				if c.version == 0 {
					require.ErrorContains(t, side.err, "has consensus")
				} else {
					require.NoError(t, side.err)
				}
			}
			accepted, err := stm.Query(t.Context(), func(tx *stm.Tx) uint16 { v, _ := c.theirs.Accepted.Version(tx, "initiator"); return v })
			require.NoError(t, err)
			require.Equal(t, c.version, accepted)
		})
	}
}
