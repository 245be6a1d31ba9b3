package chainsel

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
)

// The ledger accepts both blocks, so only the checks of header and body can refuse them.
func TestPreferAndFinalizeCheckNewBlocks(t *testing.T) {
	errUnsigned := errors.New("unsigned header")
	first := after(genesis, "first")
	sound, unsigned := after(first.Header.Tip(), "sound"), after(first.Header.Tip(), "unsigned")
	swapped := chain.Block{Header: sound.Header, Body: []byte("other")}
	cfg := votedConfig()
	cfg.CheckHeader = func(h *chain.Header) error {
		if h.Hash() == unsigned.Header.Hash() {
			return errUnsigned
		}
		return nil
	}
	open(t, cfg, func(ctx context.Context, c *Chain[tallied]) {
		require.NoError(t, c.Finalize(ctx, first))
		for name, b := range map[string]chain.Block{"header": unsigned, "body": swapped} {
			for _, err := range []error{c.Prefer(ctx, []chain.Block{first, b}), c.Finalize(ctx, b)} {
				require.ErrorIs(t, err, ErrInvalid, name)
				require.Equal(t, name == "header", errors.Is(err, errUnsigned), name)
			}
			require.Equal(t, first.Header.Tip(), query(ctx, c.Tip), name)
			require.Equal(t, first.Header.Tip(), query(ctx, c.Finalized), name)
		}
		require.NoError(t, c.Finalize(ctx, sound), "a wrong body must not condemn its header")
	})
}
