package compare

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestNoWinnerWithinTheNoise(t *testing.T) {
	of := func(name string, seeds []float64) Result {
		r := Result{Protocol: name, BySeed: map[string][]float64{}}
		for _, v := range seeds {
			r.add(&Result{Latency: &v, Throughput: &v})
		}
		return r
	}
	const tie, few = "no winner; within the noise are a, b", "no winner without 3 seeds of each protocol"
	for _, c := range []struct {
		a, b            []float64
		lowest, highest string
	}{
		{[]float64{99, 100, 101}, []float64{119, 120, 121}, "a", "b"},
		{[]float64{91, 100, 109}, []float64{111, 120, 129}, tie, tie},
		{[]float64{100, 100, 100}, []float64{101, 101, 101}, tie, tie},
		{[]float64{100, 100, 100}, []float64{900, 900}, few, few},
	} {
		want := []string{"Lowest latency: " + c.lowest + ".", "Highest throughput: " + c.highest + "."}
		require.Equal(t, want, ranking([]Result{of("a", c.a), of("b", c.b)}))
	}
}

func TestSteadyRateLeavesOutBothEnds(t *testing.T) {
	for want, blocks := range map[float64][][2]int{ // second and transactions
		10: {{0, 0}, {7, 10}, {8, 10}, {9, 10}, {10, 10}, {11, 10}, {12, 10}, {50, 10}, {90, 10}},
		20: {{7, 10}, {7, 10}, {8, 10}, {8, 10}, {9, 10}, {9, 10}, {50, 20}},
		40: {{2, 80}, {3, 0}},
	} {
		var adopted []adoption
		for _, b := range blocks {
			adopted = append(adopted, adoption{at: time.Unix(int64(b[0]), 0), txs: b[1]})
		}
		rate, _ := steadyRate(adopted, time.Unix(0, 0), 80)
		require.Equal(t, want, rate)
	}
}

func TestStakeIsSkewedAndNobodyHasAThird(t *testing.T) {
	for nodes := 4; nodes <= 100; nodes++ {
		weights, total := profileOf("regions").weights(nodes), uint64(0)
		for _, w := range weights {
			total += w
		}
		require.Less(t, 3*weights[0], total)
		require.Greater(t, 3*weights[0], uint64(nodes)*weights[nodes-1])
	}
}
