package grouping

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestCommasAreRemoved(t *testing.T) {
	for text, want := range map[string]string{
		"1,000,000": "1000000", "-12,345,678": "-12345678", "+999,000,001": "+999000001",
		"18,446,744,073,709,551,616": "18446744073709551616",
	} {
		got, err := Remove(text)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}

func TestOtherTextIsLeftToTheCaller(t *testing.T) {
	for _, text := range []string{
		"", "1000", "0x10", "1,5", "1,00,000", "1000,000,000", "1,000,0000", "0,500", "0,000,001", ",000,000", "1,000,000,",
		"1,000,000.5", "1.000.000", "1,000,000\n", "[1,000,000]",
	} {
		got, err := Remove(text)
		require.NoError(t, err)
		require.Equal(t, text, got)
	}
}

func TestSingleCommaNamesBothReadings(t *testing.T) {
	for text, want := range map[string]string{
		"1,000":   "1,000 is ambiguous: it is 1000 if the comma separates thousands, and 1 if it marks decimals",
		"100,000": "it is 100000 if the comma separates thousands, and 100 if",
		"-12,050": "it is -12050 if the comma separates thousands, and -12.05 if",
	} {
		_, err := Remove(text)
		require.ErrorContains(t, err, want)
	}
}
