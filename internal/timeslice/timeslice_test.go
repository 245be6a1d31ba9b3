package timeslice

import (
	"testing"
	"time"

	"github.com/synodkit/synod/registry/registrytest"
)

func TestMain(m *testing.M) { registrytest.NoLeaks(m) }

func TestLengths(t *testing.T) {
	for overruns, want := range []time.Duration{1, 2, 1, 4, 1, 2, 1, 8, 1} {
		if got := Mixed(1, overruns); got != want {
			t.Errorf("after %d overruns the turn is %v, want %v", overruns, got, want)
		}
	}
	if got := Doubling(time.Minute, 100); got != time.Minute<<doublingsMax {
		t.Errorf("the longest turn is %v", got)
	}
}
