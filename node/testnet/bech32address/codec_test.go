package bech32address_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/btcsuite/btcd/btcutil/bech32"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/testnet/bech32address"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

// address is the example of docs/formats.md.
const address = "synod1emxp2p7urhwh99v4rs5s3z8sjkkmjpzdrdead9hxmur966pm6n7q98lsax"

func Example() {
	var codec bech32address.Codec
	key, err := codec.Decode(address)
	fmt.Println(key, err, codec.Encode(key) == address)

	_, err = codec.Decode(strings.Replace(address, "q", "p", 1))
	fmt.Println(err)
	// Output:
	// cecc1507dc1ddd7295951c290888f095adb9044d1b73d696e6df065d683bd4fc <nil> true
	// the address fails its checksum, so a character is wrong
}

func TestEveryChangeOfOneByteIsRefused(t *testing.T) {
	var codec bech32address.Codec
	for _, valid := range []string{address, strings.ToUpper(address), codec.Encode(sign.PublicKey{})} {
		_, err := codec.Decode(valid)
		require.NoError(t, err)
		for i := range len(valid) {
			changes := []string{valid[:i] + valid[i+1:]}
			for b := range 256 {
				other := string([]byte{byte(b)})
				changes = append(changes, valid[:i]+other+valid[i+1:], valid[:i+1]+other+valid[i+1:])
			}
			for _, changed := range changes {
				if _, err := codec.Decode(changed); err == nil && changed != valid {
					t.Fatalf("%q is accepted", changed)
				}
			}
		}
	}
}

func TestOtherValidBech32IsRefused(t *testing.T) {
	text := func(text string, err error) string {
		require.NoError(t, err)
		return text
	}
	groups := make([]byte, 52)
	for other, cause := range map[string]string{
		"":                                    "does not begin with synod1",
		text(bech32.EncodeM("other", groups)): "does not begin with synod1",
		text(bech32.Encode("synod", groups)):  "fails its checksum",
		text(bech32.EncodeM("synod1x", groups[2:])):          "fails its checksum",
		text(bech32.EncodeM("synod", groups[:32])):           "has 44 bytes, want 64",
		text(bech32.EncodeM("synod", append(groups[1:], 1))): "bits beyond its key",
		"S" + address[1:]: "mixes upper and lower case",
	} {
		_, err := bech32address.Codec{}.Decode(other)
		require.ErrorContains(t, err, cause, other)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(address)
	f.Fuzz(func(t *testing.T, text string) {
		var codec bech32address.Codec
		if key, err := codec.Decode(text); err == nil {
			require.Equal(t, strings.ToLower(text), codec.Encode(key))
		}
	})
}
