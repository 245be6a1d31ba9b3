package peers

import (
	"context"
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/env"
	"github.com/synodkit/synod/p2p"
	"github.com/synodkit/synod/sim"
	"github.com/synodkit/synod/stm"
)

func TestUnprovenViolationsNeverAddUpToABan(t *testing.T) {
	var refusal time.Duration
	var prefix bool
	r := sim.Run(1, func(ctx context.Context) error {
		l, from := NewLedger(Config{}), netip.MustParseAddr("192.0.2.1")
		for range 100 {
			l.ReportFrom(ctx, &p2p.Violation{Peer: "p", Kind: p2p.Invalid, Err: p2p.Unproven(errors.New("newer"))}, from)
		}
		return stm.Do(ctx, func(tx *stm.Tx) error {
			refusal, prefix = RefusedUntil(tx, l, "p").Sub(env.Time(tx)), l.RefusedFrom(tx, from)
			return nil
		})
	})
	require.NoError(t, r.Err)
	require.Equal(t, 83*time.Second, refusal.Round(time.Second))
	require.False(t, prefix)
}
