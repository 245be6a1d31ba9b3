package valuecodec

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDisplayKeepsThePartsThatHaveJSON(t *testing.T) {
	text, err := Display(&struct {
		Count  int `json:",string"`
		Prices map[tenths]tenths
		Odd    map[tenths]float64
		Ratios map[int]float64
	}{7, map[tenths]tenths{15: 25}, map[tenths]float64{1: math.NaN()}, map[int]float64{1: math.NaN(), 2: 0.5}})
	require.NoError(t, err)
	require.JSONEq(t, `{"Count":"7","Prices":{"15":2.5},"Odd":"{1: NaN}","Ratios":{"1":"NaN","2":0.5}}`, string(text))
}
