package stake

import (
	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/bank"
	"github.com/synodkit/synod/node/kvledger/staking"
)

// heartbeatMax is in seconds. Retiring is refused while others miss heartbeats, which must show long before a jailing.
const heartbeatMax = 30

// AppV2 returns version 2, with which a new chain should begin. A chain of [AppV1] adopts it by a vote.
func AppV2() kvledger.App[OpV1] {
	terms := TermsV2()
	app := ExtendV2(terms, func(c *kvledger.Context, x OpV1) error { return ExecuteV1(c, terms, x) })
	app.Version = 2
	app.Previous = AppV1()
	return app
}

// TermsV2 returns the terms of version 2, in which a validator may be down for twelve hours before it loses
// its seat. Under [TermsV1] a restart can cost the seat, after which the next one halts a chain of four.
func TermsV2() staking.Params {
	terms := TermsV1()
	terms.Silence = 12 * 60 * 60
	return terms
}

// ExtendV2 returns a new chain with the given terms, and with transactions of your own type.
// Frozen versions call it, so its result never changes.
func ExtendV2[T any](terms staking.Params, execute func(*kvledger.Context, T) error) kvledger.App[T] {
	return kvledger.App[T]{
		Name:       "stake",
		Rules:      2,
		Tables:     staking.Tables(),
		Init:       func(c *kvledger.Context, g kvledger.Genesis) error { return terms.Allocate(c, g, testFunds) },
		Begin:      terms.Begin,
		Charge:     func(c *kvledger.Context) error { return bank.Charge(c, 1) },
		Execute:    execute,
		Punish:     terms.Punish,
		Heartbeat:  min(terms.Silence/4, heartbeatMax),
		Balance:    bank.Balance[sign.PublicKey],
		DefaultFee: 11, // one KiB and the whole budget

		TrustPeriod:    terms.TrustPeriod(),
		ReviewGenesis:  terms.ReviewGenesis,
		ChargeBySender: true, // only its own transactions take tokens from an account
	}
}
