package praosengine

import (
	"context"
	"fmt"
	"time"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/consensus/praos/kes"
	"github.com/synodkit/synod/node"
	"github.com/synodkit/synod/node/health"
)

// expiringPeriods is how long before its end a certificate draws a warning. Renewing it takes the
// validator's offline key, so the operator needs days.
const expiringPeriods = 8

// noteExpiry keeps a warning during the last periods of the certificate. Once that has expired, forge
// reports health.NotVoting instead.
func (e *engine) noteExpiry(ctx context.Context, t *node.Tree, now chain.Slot) {
	if e.certificate == nil {
		return
	}
	period, first := e.rules.Period(now), e.certificate.Start
	covered := period >= first && period-first < kes.Periods
	if !covered || period-first < kes.Periods-expiringPeriods {
		t.Health().Resolve(ctx, health.CertificateExpiring)
		return
	}
	end := e.cfg.Genesis.SlotStart(chain.Slot(first+kes.Periods) * e.rules.PeriodSlots())
	t.Health().Report(ctx, health.Condition{
		Kind: health.CertificateExpiring, Warning: true,
		Cause:  fmt.Sprintf("this validator's certificate expires at %s, and it then makes no more blocks", end.UTC().Format(time.RFC3339)),
		Remedy: fmt.Sprintf("restart it with a new evolving key, certified with a higher counter from period %d on", period),
	})
}
