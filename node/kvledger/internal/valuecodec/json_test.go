package valuecodec

import (
	"fmt"
	"math/big"
	"testing"

	"github.com/stretchr/testify/require"
)

// tenths has a JSON that cannot be the name of an object's member.
type tenths uint8

func (n tenths) MarshalJSON() ([]byte, error) { return fmt.Appendf(nil, "%d.%d", n/10, n%10), nil }

func TestJSONShowsKeysAsPackageJSONReadsThem(t *testing.T) {
	text, err := JSON(&map[tenths]tenths{15: 25})
	require.NoError(t, err)
	require.Equal(t, `{"15":2.5}`, string(text))

	text, err = JSON(&map[tenths]struct{}{15: {}})
	require.NoError(t, err)
	require.Equal(t, `{"15":{}}`, string(text))
}

// colour has a JSON that could be the name of a member, but json.Unmarshal reads such a key only as a number.
type colour uint8

func (colour) MarshalJSON() ([]byte, error) { return []byte(`"red"`), nil }

func TestAnEmptyObjectChangesNoKey(t *testing.T) {
	text, err := JSON(&map[colour]struct{}{1: {}, 2: {}})
	require.NoError(t, err)
	require.Equal(t, `{"1":{},"2":{}}`, string(text))
}

func TestJSONShowsABigIntUnderAnyKey(t *testing.T) {
	text, err := JSON(&map[tenths]big.Int{15: *big.NewInt(7)})
	require.NoError(t, err)
	require.Equal(t, `{"15":7}`, string(text))
}
