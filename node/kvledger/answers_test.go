package kvledger_test

import (
	"encoding/json"
	"errors"
	"maps"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/node/kvledger"
	"github.com/synodkit/synod/node/kvledger/kvledgertest"
)

func TestTableOfAnotherVersionIsNotEmpty(t *testing.T) {
	const before, after kvledger.Table[int, bool] = "before", "after"
	for _, rules := range []uint32{0, 2} {
		first := kvledger.App[none]{
			Name: "moves", Rules: rules, Tables: []kvledger.Queryable{before},
			Init: func(c *kvledger.Context, _ kvledger.Genesis) error {
				before.Set(c, 1, true)
				before.Set(c, 2, true)
				return nil
			},
			Execute: func(*kvledger.Context, none) error { return nil },
		}
		next := first.Next()
		next.UpgradeAt, next.Tables = 2, []kvledger.Queryable{after}
		next.Migrate = func(c *kvledger.Context) error { before.Delete(c, 2); after.Set(c, 2, true); return nil }
		ch, l := kvledgertest.New(t, first, kvledger.Genesis{}), next.Spec()
		refused := func(queries ...string) {
			for _, query := range queries {
				_, err := ask(t, ch, l, query)
				require.ErrorIs(t, err, kvledger.ErrVersion, query)
			}
		}
		ch.Advance(time.Second)
		refused("after/2", "after", "after@hex@back")
		require.Empty(t, must(ask(t, ch, l, "before/3")))

		ch = kvledgertest.Restart(ch, next)
		ch.Advance(time.Second)
		refused("before/2", "before:2", "before@hex@/8000000000000002")
		require.Equal(t, "true", must(ask(t, ch, l, "before/1")), "the migration has left it behind")
		require.Empty(t, must(ask(t, ch, l, "after/3")))
		view := func(read func(*kvledger.Context)) error {
			ch.View(read) // a test may look at any table
			return ch.State().View(func(c *kvledger.Context) error { read(c); return nil })
		}
		require.ErrorIs(t, view(func(c *kvledger.Context) { before.Get(c, 2) }), kvledger.ErrVersion)
		require.ErrorIs(t, view(func(c *kvledger.Context) { _ = maps.Collect(before.From(c, 2)) }), kvledger.ErrVersion)
		require.NoError(t, view(func(c *kvledger.Context) { before.Get(c, 1); _ = maps.Collect(before.All(c)); after.Get(c, 3) }))
		tables := l.Schema(ch.State()).TableTypes
		require.Equal(t, []bool{false, true}, []bool{tables[0].OfOtherVersion, tables[1].OfOtherVersion})

		proof := must(before.Prove(ch.State(), 2))
		for _, release := range []kvledger.App[none]{first, next} {
			_, _, err := release.Spec().VerifyQuery(ch.Genesis(), ch.Block(), "before/2", proof)
			require.ErrorIs(t, err, kvledger.ErrVersion, "a node proves the absence all the same")
		}
	}
}

// A version without Rules has a list from a package such as bank, and leaves its own tables out.
func TestTableThatOnlyTheNextVersionListsMayBeInUse(t *testing.T) {
	const own kvledger.Table[int, bool] = "own"
	const has kvledger.View[struct{ Key int }, bool] = "has"
	first := bank(scripts{"": func(c *kvledger.Context) error { own.Set(c, 1, true); return nil }})
	first.Rules, first.Tables = 0, []kvledger.Queryable{balances}
	next := first.Next()
	next.Rules, next.Tables = 2, []kvledger.Queryable{balances, own}
	next.Views = []kvledger.ViewHandler{has.Handle(0, func(c *kvledger.Context, args struct{ Key int }) (bool, error) {
		_, found := own.Get(c, args.Key)
		return found, nil
	})}
	ch, l := kvledgertest.New(t, first, kvledger.Genesis{}), next.Spec()
	require.Empty(t, must(ch.Send(key(0), run(""))))

	require.Empty(t, must(ask(t, ch, l, "own/2")))
	require.Equal(t, "true", must(ask(t, ch, l, `@has/{"Key":1}`)))
	for _, table := range l.Schema(ch.State()).TableTypes {
		require.False(t, table.OfOtherVersion, table.Name)
	}
}

func TestPartialKeys(t *testing.T) {
	type Place struct{ Row, Seat int }
	type ticket struct {
		Show string `json:"show"`
		Place
		Days [2]int `json:",omitzero"`
	}
	const tickets kvledger.Table[ticket, int] = "tickets"
	app := bank(scripts{"": func(c *kvledger.Context) error {
		tickets.Set(c, ticket{"a", Place{-1, 2}, [2]int{3, 4}}, 1)
		tickets.Set(c, ticket{"a", Place{5, 6}, [2]int{}}, 2)
		tickets.Set(c, ticket{"b", Place{7, 8}, [2]int{9, 9}}, 3)
		return nil
	}})
	ch, l := kvledgertest.New(t, app, kvledger.Genesis{}), app.Spec(tickets, squares)
	require.Empty(t, must(ch.Send(key(0), run(""))))

	for query, cause := range map[string]string{
		`tickets/{"show":"a"}`:                                "lacks Place:",
		`tickets/{"show":"a","Row":-1,"Seat":2,"Days":[3]}`:   "lacks Days.1",
		`tickets/{"show":null,"Row":0,"Seat":0,"Days":[0,0]}`: "lacks show",
		`tickets@prefix1/{"Row":5,"Seat":6}`:                  "lacks show",
		`tickets@prefix2/{"show":"a","Row":5}`:                "lacks Place.Seat",
		`tickets:{"Days":[3,4]}`:                              "lacks show",
		`squares/null`:                                        "null",
	} {
		_, err := ask(t, ch, l, query)
		require.ErrorContains(t, err, cause, query)
	}
	require.Equal(t, "1", must(ask(t, ch, l, `tickets/{"SHOW":"a","row":-1,"Seat":2,"Days":[3,4]}`)))

	for query, want := range map[string][]int{
		`tickets@prefix1/{"show":"a"}`: {1, 2}, `tickets@prefix2/{"show":"a","Row":5,"Seat":6}`: {2},
		`tickets:{"show":"a"}`: {1, 2, 3}, `tickets@back:{"show":"a"}`: {2, 1}, `tickets@prefix1@back:{"show":"b"}`: {3},
	} {
		var page struct {
			Entries []struct {
				Key, Query string
				Value      int
			}
		}
		require.NoError(t, json.Unmarshal([]byte(must(ask(t, ch, l, query))), &page))
		var got []int
		for _, e := range page.Entries {
			got = append(got, e.Value)
			if e.Query == "" {
				e.Query = "tickets/" + e.Key
			}
			require.NotEmpty(t, must(ask(t, ch, l, e.Query)), "a listing names each entry")
		}
		require.Equal(t, want, got, query)
	}
}

// picky has a JSON form only if it is even.
type picky int

func (p picky) MarshalJSON() ([]byte, error) {
	switch p {
	case 1:
		return nil, errors.New("odd")
	case 3:
		panic("odd")
	}
	return []byte(`"even"`), nil
}

func TestEveryStoredValueIsShown(t *testing.T) {
	type extreme struct {
		Price uint64
		Until time.Time
		Dates []*time.Time
		Ratio float64
		Own   []picky
		Grid  map[[2]int]bool
	}
	const extremes kvledger.Table[int, extreme] = "extremes"
	app := kvledger.App[extreme]{
		Name: "extremes", Rules: 2, Tables: []kvledger.Queryable{extremes},
		Execute: func(c *kvledger.Context, x extreme) error { extremes.Set(c, 1, x); return nil },
	}
	ch, l := kvledgertest.New(t, app, kvledger.Genesis{}), app.Spec()
	raw := must(app.Sign(kvledger.Envelope{Genesis: ch.Genesis().Hash(), Key: key(0)}, extreme{
		5, time.Unix(1.8e12, 0), []*time.Time{new(time.Unix(-1e12, 0)), nil, new(time.Unix(0, 0))}, math.Inf(-1), []picky{0, 1, 3}, map[[2]int]bool{{1, 2}: true},
	}))
	require.Empty(t, must(ch.Submit(raw)))
	const want = `{"Price":5,"Until":"unix:1800000000000","Dates":["unix:-1000000000000",null,"1970-01-01T00:00:00Z"],` +
		`"Ratio":"-Inf","Own":["even","1","3"],"Grid":"{[1, 2]: true}"}`
	require.Equal(t, want, must(ask(t, ch, l, "extremes/1")))
	require.Contains(t, must(ask(t, ch, l, "extremes")), want)

	args := must(l.Wallet.Describe(raw)).Args
	require.Equal(t, "unix:1800000000000", args["until"])
	require.Equal(t, "-Inf", args["ratio"])
	require.Contains(t, args["tx_args"], "1800000000000")
}
