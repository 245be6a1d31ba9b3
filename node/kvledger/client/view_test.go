package client_test

import (
	"fmt"
	"iter"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/chain"
	"github.com/synodkit/synod/internal/testnet/api"
	"github.com/synodkit/synod/internal/testnet/home"
	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/client"
	"github.com/synodkit/synod/store"
)

type (
	recipient struct{ Name string }
	standing  struct {
		Total   uint64
		Genesis chain.Hash
	}
	seat struct {
		Row    string
		Number int
	}
)

const (
	standings kvledger.View[recipient, standing] = "standings"
	stuck     kvledger.View[struct{}, bool]      = "stuck"

	seats kvledger.Table[seat, uint64] = "seats"
)

func TestCallsViews(t *testing.T) {
	entered, release := make(chan struct{}), make(chan struct{})
	gifts := giftApp()
	gifts.Views = []kvledger.ViewHandler{
		standings.Handle(0, func(c *kvledger.Context, r recipient) (standing, error) {
			total, _ := received.Get(c, r.Name[:3])
			return standing{total, c.Genesis}, nil
		}),
		stuck.Handle(0, func(*kvledger.Context, struct{}) (bool, error) {
			close(entered)
			<-release
			return true, nil
		}),
	}
	s := serve(t, gifts, "tendermint", home.Tuning{})
	defer close(release)
	ctx, c := t.Context(), s.client(nil)
	genesis := s.await(func(status api.Status) bool { return status.Final > 0 }).Genesis

	ended := make(chan error, 1)
	go func() {
		_, err := client.Call(ctx, c, stuck, struct{}{})
		ended <- err
	}()
	<-entered

	paid := must(client.SendOnce(ctx, c, store.NewMemory(), "first", s.app, from(1), one("bob"))).Height
	require.GreaterOrEqual(t, must(c.Height(ctx)), paid)
	require.Equal(t, standing{1, genesis}, must(client.Call(ctx, c, standings, recipient{"bob"})))
	require.Equal(t, standing{0, genesis}, must(client.Call(ctx, c.At(paid-1), standings, recipient{"bob"})))

	_, err := client.Call(ctx, c, standings, recipient{""})
	var refusal *api.StatusError
	require.ErrorAs(t, err, &refusal)
	require.Equal(t, http.StatusBadRequest, refusal.Status)
	require.ErrorContains(t, err, "panicked")
	_, err = client.Call(ctx, c, kvledger.View[recipient, string]("standings"), recipient{"bob"})
	require.ErrorContains(t, err, "another type")

	s.stop() // does not wait for the view
	require.Error(t, <-ended)
	s.start()
	require.Equal(t, standing{1, genesis}, must(client.Call(ctx, c, standings, recipient{"bob"})), "a stored state knows its genesis too")
}

func TestListsOneState(t *testing.T) {
	const perRow = 120
	gifts := giftApp()
	gifts.Tables = append(gifts.Tables, seats)
	gifts.Begin = func(c *kvledger.Context) error {
		for i := range 2 * perRow {
			seats.Set(c, seat{string(rune('a' + i/perRow)), i%perRow - 1}, uint64(c.Height))
		}
		return nil
	}
	s := serve(t, gifts, "tendermint", home.Tuning{})
	ctx, c := t.Context(), s.client(nil)
	s.await(func(status api.Status) bool { return status.Final > 0 })

	heights := map[uint64]int{}
	for e, err := range client.List(ctx, c, seats, client.Span[seat]{}) {
		require.NoError(t, err)
		s.await(func(status api.Status) bool { return status.Height > e.Value || len(heights) > 0 })
		heights[e.Value]++
	}
	require.Len(t, heights, 1)

	summary := func(entries iter.Seq2[client.Entry[seat, uint64], error]) string {
		var keys []seat
		for e, err := range entries {
			if err != nil {
				return err.Error()
			}
			keys = append(keys, e.Key)
		}
		return fmt.Sprint(len(keys), keys[0], keys[len(keys)-1])
	}
	a := &seat{Row: "a"}
	for want, span := range map[string]client.Span[seat]{
		"240 {a -1} {b 118}":  {},
		"120 {a -1} {a 118}":  {Prefix: a, Fields: 1},
		"120 {a 118} {a -1}":  {Prefix: a, Fields: 1, Backward: true},
		"114 {a 5} {a 118}":   {Prefix: a, Fields: 1, From: &seat{"a", 5}},
		"122 {b 0} {a -1}":    {From: &seat{"b", 0}, Backward: true},
		"want 1 or more":      {Prefix: a},
		"does not begin with": {Prefix: a, Fields: 1, From: &seat{"b", 5}},
	} {
		require.Contains(t, summary(client.List(ctx, c, seats, span)), want)
	}
}
