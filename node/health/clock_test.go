package health_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/long"
	"github.com/synodkit/synod/node/health"
)

func TestAValidatorBehindSentriesReportsItsWrongClock(t *testing.T) {
	long.SkipUnlessWide(t)
	for _, skew := range []time.Duration{-10 * time.Second, 10 * time.Second} {
		simulate(t, "tendermint", 4, 2, func(n network) {
			n.Topology(func(_, to int) bool { return to >= 4 })
			n.At[0].StepClock(skew)
			n.At[4].StepClock(time.Minute)
			n.Start(n.All()...)
			require.Contains(n, n.awaitAny(health.WrongClock, 0).Cause, "off by "+skew.String())
			n.stayHealthy(3, 1) // one of its two sentries agrees with it
			n.At[0].StepClock(-skew)
			n.await("", 0)
		})
	}
}
