package kvledgertest

import (
	"strconv"
	"strings"
	"testing"
	"unicode"

	"github.com/stretchr/testify/require"
)

func TestEarlierQuotingIsThatOfItsRelease(t *testing.T) {
	quote, known := map[string]func(string) string{"15.0.0": quoteAsGo126, "17.0.0": quoteAsGo127}[unicode.Version]
	if !known {
		t.Skip("no record has the form of Unicode", unicode.Version)
	}
	var all strings.Builder
	for r := range rune(0x34000) { // no later plane has an addition
		all.WriteRune(r)
	}
	all.WriteString("\xff")
	require.True(t, quote(all.String()) == strconv.Quote(all.String()))
}
