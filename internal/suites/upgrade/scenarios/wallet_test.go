//go:build wide

package scenarios

import (
	"encoding/hex"
	"encoding/json"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/testnet"
	"github.com/synodkit/synod/node/testnet/spec"
)

func TestBooleansTakeTheNextWordAndFieldsKeepTheirFlags(t *testing.T) {
	type order struct {
		Buy, Post                  bool
		PassphraseFile, AppVersion string
	}
	old := kvledger.App[order]{Name: "shop", Execute: func(*kvledger.Context, order) error { return nil }}
	ledger := kvledger.App[order]{Name: "shop", Version: 1, Previous: old, Execute: old.Execute}.Spec()
	home := filepath.Join(t.TempDir(), "net")
	require.NoError(t, testnet.Run(t.Context(), ledger, []string{"init", "--nodes", "1", "--out", home}, io.Discard, io.Discard))
	args := strings.Fields("tx sign --nonce 0 --from alice --buy true --post false --passphrase-file a --app-version b --home")
	var out strings.Builder
	require.NoError(t, testnet.Run(t.Context(), ledger, append(args, home), &out, io.Discard))

	var signed struct{ Tx string }
	require.NoError(t, json.Unmarshal([]byte(out.String()), &signed))
	raw, err := hex.DecodeString(signed.Tx)
	require.NoError(t, err)
	d, err := ledger.Wallet.Describe(raw)
	require.NoError(t, err)
	require.Equal(t, spec.Args{"buy": "true", "post": "false", "passphrase-file": "a", "app-version": "b", "fee": "0"}, d.Args)
}
