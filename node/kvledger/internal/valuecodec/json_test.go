package valuecodec

import (
	"fmt"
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
