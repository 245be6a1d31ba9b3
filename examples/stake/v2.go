package stake

import "github.com/synodkit/synod/node/kvledger"

// AppV2 returns version 2, with which a new chain should begin. It has Rules 2, and a validator may be down
// for twelve hours before it loses its seat. Under [AppV1] a restart can cost the seat, after which the next
// one halts a chain of four. A chain of that version adopts this one by a vote.
func AppV2() kvledger.App[OpV1] {
	terms := TermsV1()
	terms.Silence = 12 * 60 * 60
	app := Extend(terms, func(c *kvledger.Context, x OpV1) error { return ExecuteV1(c, terms, x) })
	app.Rules = 2
	app.Heartbeat = 30 // retiring is refused while others miss heartbeats, which must show long before a jailing
	app.Version = 2
	app.Previous = AppV1()
	return app
}
