package governor

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPauseStaysWithinItsBounds(t *testing.T) {
	for _, least := range []time.Duration{time.Millisecond, 20 * time.Second, time.Minute, time.Hour} {
		p := pauses{least, 2 * time.Hour}
		for failed := range 100 {
			for _, dice := range []uint64{0, 1 << 62, math.MaxUint64} {
				d := p.after(failed, dice)
				require.True(t, least/2 <= d && d <= p.most, "%v after %d failures: %v", least, failed, d)
			}
		}
	}
}
