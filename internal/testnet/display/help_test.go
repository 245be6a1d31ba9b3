package display

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"
)

const wideHelp = `The first line of a paragraph is too wide for it,
and this one follows.

Examples:
  shop tx sell --from alice --name 'a red  car' --wait

Available Commands:
  sell       Offer an item to anybody who pays
  take-offer Buy an item that somebody has offered

Flags:
  -k, --kind  one of (default [bicycle,car,motorcycle,ship])

Global Flags:
      --a-very-long-name string   has no room beside it
`

const narrowHelp = `The first line of a paragraph is too
wide for it, and this one follows.

Examples:
  shop tx sell --from alice \
    --name 'a red  car' --wait

Available Commands:
  sell       Offer an item to anybody
             who pays
  take-offer Buy an item that somebody
             has offered

Flags:
  -k, --kind  one of (default [bicycle,
              car, motorcycle, ship])

Global Flags:
      --a-very-long-name string
          has no room beside it
`

func TestHelpIsFittedByItsKindsOfLine(t *testing.T) {
	require.Equal(t, narrowHelp, helpWithin(wideHelp, 40))
	require.Equal(t, wideHelp, helpWithin(wideHelp, Columns))
	require.Equal(t, "\tplain", Help(io.Discard, "\tplain"))
}
