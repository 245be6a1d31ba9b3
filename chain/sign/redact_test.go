package sign_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain/sign"
)

func TestKeyIsHiddenWhereFormatIsNotCalled(t *testing.T) {
	seed := [32]byte(bytes.Repeat([]byte{'z'}, 32))
	key := sign.KeyFromSeed(seed)
	holder := struct {
		value   sign.PrivateKey
		pointer *sign.PrivateKey
		boxed   any
	}{key, &key, map[int]sign.PrivateKey{1: key}}
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q", "%x", "%d", "%c", "%p", "%w", ""} {
		for _, v := range []any{key, holder, &holder} {
			require.NotRegexp(t, `z ?z ?z|122 122|(7a){8}|0x7a, 0x7a`, fmt.Sprintf(verb, v), verb)
		}
	}
	require.Equal(t, key, sign.KeyFromSeed(seed))
	require.NotEqual(t, key, sign.KeyFromSeed([32]byte{}))
}
