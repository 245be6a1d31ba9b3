package kvledger_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
)

// A copy of a version's package declares each struct anew, so its keys have other Go types.
func TestCopiedKeyTypeKeepsAnswersUntilTheUpgrade(t *testing.T) {
	type (
		seat       struct{ Row, Number uint32 }
		copiedSeat seat
		ticket     struct{ Price uint64 }
		nextTicket struct {
			Price  uint64
			Resold bool
		}
	)
	const (
		tickets     kvledger.Table[seat, ticket]           = "tickets"
		nextTickets kvledger.Table[copiedSeat, nextTicket] = "tickets"
	)
	first := kvledger.App[ticket]{
		Name: "office", Rules: 1, Tables: []kvledger.Queryable{tickets},
		Execute: func(c *kvledger.Context, x ticket) error {
			tickets.Set(c, seat{Row: 1, Number: 2}, x)
			return nil
		},
	}
	next := first.Next()
	next.Tables = []kvledger.Queryable{nextTickets}
	c := kvledgertest.New(t, first, kvledger.Genesis{})
	_, err := c.Send(key(0), ticket{Price: 5})
	require.NoError(t, err)

	for _, query := range []string{"tickets", `tickets/{"Row":1,"Number":2}`} {
		want, _, err := first.Spec().Query(c.State(), query)
		require.NoError(t, err)
		require.Contains(t, want, `{"Price":5}`)
		got, _, err := next.Spec().Query(c.State(), query)
		require.NoError(t, err)
		require.Equal(t, want, got)
		got, _, err = next.Spec(nextTickets, tickets).Query(c.State(), query)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}
