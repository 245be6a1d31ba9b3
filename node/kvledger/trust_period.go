package kvledger

import (
	"slices"
	"time"

	"github.com/synodkit/synod/chain/ledger"
	"github.com/synodkit/synod/node/light"
)

// delegationsTable is the table in which package staking keeps stake that is unbonding.
const delegationsTable = "staking.delegations"

// trustPeriodDefault is two thirds of the usual unbonding period of three weeks.
const trustPeriodDefault = 14 * 24 * time.Hour

// shortestTrustPeriod returns the shortest App.TrustPeriod of all versions. A node may trust validators
// of any version, and their stake unbonds in the time of that version.
//
// If none has one, it returns 0 for an App with package staking, which the node then refuses. Of any other,
// nothing shows whether it ever changes its validators, and a forged history need not. So it gets the default,
// unless it runs under older Rules, whose stored networks must start unchanged.
func (r *rules) shortestTrustPeriod() time.Duration {
	var shortest time.Duration
	var unbonds bool
	for v := r; v != nil; v = v.previous {
		if v.trustPeriod != 0 && (shortest == 0 || v.trustPeriod < shortest) {
			shortest = v.trustPeriod
		}
		unbonds = unbonds || slices.ContainsFunc(v.tables, func(t Queryable) bool { return t.schema().name == delegationsTable })
	}
	switch {
	case shortest != 0 || unbonds:
		return shortest
	case r.level >= 2:
		return trustPeriodDefault
	}
	return light.Forever
}

// warnOfNoTrustPeriod reports a state which shows that the default of older Rules was wrong. Nothing
// stricter is safe: if SetWeight failed, adding a period would change blocks, and if the node stopped,
// one transaction would halt the network.
func (l *chainLedger) warnOfNoTrustPeriod(s State) {
	for r := l.rules; r != nil; r = r.previous {
		if r.trustPeriod != 0 || r.level >= 2 {
			return
		}
	}
	same := func(a, b ledger.Validator) bool { return a.Key == b.Key && a.Weight == b.Weight }
	if !slices.EqualFunc(s.stake.Wanted, ledger.GenesisEpoch(l.genesis).Validators, same) {
		l.bugs.reportNoTrustPeriod(*s.head)
	}
}
