package ledgers

import (
	"math/big"
	"time"

	"github.com/synodkit/synod/chain/sign"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/bank"
)

// Grant releases its tranches, which are in basis points by Unix time.
type Grant struct {
	To       sign.PublicKey
	Total    uint64
	Paid     uint64
	Cliff    time.Time
	Tranches map[int64]uint16
}

const (
	grants kvledger.Table[sign.PublicKey, Grant] = "grants"
	locked bank.Pool                             = "locked"
)

var whole = big.NewInt(10_000)

func VestingApp(cliffMonths int) kvledger.App[Grant] {
	return kvledger.App[Grant]{Name: "vesting", Rules: 1, Tables: append(bank.Tables(), grants), Begin: release,
		Execute: func(c *kvledger.Context, g Grant) error {
			g.Cliff = c.Time.AddDate(0, cliffMonths, 0)
			if err := g.validate(c.Time); err != nil {
				return refusef("the grant is not valid: %v", err)
			}
			grants.Set(c, g.To, g)
			return bank.Send(c, c.Sender, locked, g.Total)
		},
	}
}

func (g Grant) validate(now time.Time) error {
	points := 0
	for at, part := range g.Tranches {
		if at <= now.Unix() || part == 0 {
			return kvledger.Refusal("a tranche is empty or in the past")
		}
		points += int(part)
	}
	if points != 10_000 {
		return refusef("the tranches have %d points, want %v", points, whole)
	}
	return nil
}

func (g Grant) vested(now time.Time) uint64 {
	var points int64
	for at, part := range g.Tranches {
		if !time.Unix(at, 0).After(now) {
			points += int64(part)
		}
	}
	n := new(big.Int).SetUint64(g.Total)
	return n.Mul(n, big.NewInt(points)).Quo(n, whole).Uint64()
}

func release(c *kvledger.Context) error {
	for to, g := range grants.All(c) {
		due := g.vested(c.Time) - g.Paid
		if c.Time.Before(g.Cliff) || bank.Send(c, locked, to, due) != nil {
			continue
		}
		g.Paid += due
		grants.Set(c, to, g)
		emit(c, "vest", to, due)
	}
	return nil
}
