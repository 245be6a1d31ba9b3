package recommended_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/examples/testnet/core"
	"github.com/synodkit/synod/node/testnet/bech32address"
	"github.com/synodkit/synod/node/testnet/recommended"
	"github.com/synodkit/synod/node/testnet/spec"
	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func ExampleApply() {
	l := recommended.Apply(core.Spec()) // pass this to testnet.Main
	fmt.Printf("%T %T\n", l.KeyCipher, l.AddressCodec)
	// Output: agecipher.Cipher bech32address.Codec
}

type ownCipher struct{ spec.KeyCipher }

type ownCodec struct{ bech32address.Codec }

func TestAuthorsValuesAreKept(t *testing.T) {
	given := core.Spec()
	given.KeyCipher, given.AddressCodec = ownCipher{}, ownCodec{}
	l := recommended.Apply(given)
	require.Equal(t, ownCipher{}, l.KeyCipher)
	require.Equal(t, ownCodec{}, l.AddressCodec)
}
